#include "api/keys/server_names.h"

#include <ctype.h>
#include <string.h>

#include "base/text/word_list.h"

#define MAX_NAME  253u
#define MAX_LABEL 63u

static bool is_host_name(const char *name)
{
    size_t size = strlen(name);

    if (size == 0 || size > MAX_NAME) {
        return false;
    }
    for (const char *label = name;; label++) {
        size = strcspn(label, ".");
        if (size == 0 || size > MAX_LABEL) {
            return false;
        }
        for (const char *end = label + size; label < end; label++) {
            if (!isalnum((unsigned char)*label) && *label != '-' && *label != '_') {
                return false;
            }
        }
        if (*label == '\0') {
            return true;
        }
    }
}

static bool is_address(const char *name)
{
    struct address address = {.port = 0};
    struct sockaddr_storage ignored;

    if (strlen(name) > ADDRESS_HOST_BYTES || strchr(name, '%') != NULL) {
        return false;
    }
    memcpy(address.host, name, strlen(name) + 1);
    return address_is_literal(&address, &ignored);
}

void server_names_copy(const char *name, char copy[ADDRESS_HOST_BYTES + 1])
{
    size_t i = 0;

    copy[0] = '\0';
    if (is_host_name(name) || is_address(name)) {
        do {
            copy[i] = (char)tolower((unsigned char)name[i]);
        } while (name[i++] != '\0');
    }
}

bool server_names_may_be_unsent(const char *name)
{
    return name[0] != '\0' && (strchr(name, '.') == NULL || is_address(name));
}

static void copy_word(struct slice word, char copy[ADDRESS_HOST_BYTES + 1])
{
    char name[ADDRESS_HOST_BYTES + 1] = "";

    if (word.size > 2 && word.data[0] == '[' && word.data[word.size - 1] == ']') {
        word = slice_of(word.data + 1, word.size - 2);
    } else if (word.data[word.size - 1] == '.') {
        word.size--;
    }
    if (word.size < sizeof name) {
        memcpy(name, word.data, word.size);
    }
    server_names_copy(name, copy);
}

enum status server_names_parse(const char *text, struct server_names *names, struct error *error)
{
    struct slice list = slice_of_string(text == NULL ? "" : text);
    struct slice word;

    for (names->n = 0; word_list_next(&list, &word); names->n++) {
        if (names->n == SERVER_NAMES_MAX) {
            return error_set(error, STATUS_INVALID, "more than %u names", SERVER_NAMES_MAX);
        }
        copy_word(word, names->list[names->n]);
        if (names->list[names->n][0] == '\0') {
            return error_set(error, STATUS_INVALID,
                             "\"%.*s\" is not a host name or an address: write it without scheme, "
                             "port or wildcard",
                             (int)word.size, (const char *)word.data);
        }
    }
    return STATUS_OK;
}
