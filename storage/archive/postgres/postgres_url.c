#include "storage/archive/postgres/postgres_url.h"

#include <libpq-fe.h>
#include <stdlib.h>

#include "base/net/address.h"
#include "base/core/buffer.h"
#include "base/core/memory.h"
#include "base/text/percent.h"

#define SCHEMA "schema="
#define READER "reader="

#define SETTING_NAME_BYTES "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_-"

static enum status not_a_url(struct error *error)
{
    return error_set(error, STATUS_INVALID,
                     "the PostgreSQL URL (not shown, because it may contain a password) must have "
                     "the form postgres://USER@HOST:PORT/DATABASE?SETTING=VALUE. The settings are "
                     "those of libpq, schema=NAME and reader=ROLE; characters other than letters "
                     "and digits must be written as %%XX");
}

static char *text_of(struct buffer *buffer)
{
    buffer_append_byte(buffer, 0);
    return (char *)buffer_take(buffer).data; /* From malloc, as buffers are. */
}

/* The settings of @url, behind its "?"; or its end. As libpq looks for them: what comes before "@"
 * is user and password, and may have a "?" in it. */
static const char *settings_of(const char *url)
{
    const char *rest = strstr(url, "://") + 3;
    size_t size = strcspn(rest, "@/");

    rest += rest[size] == '@' ? size : 0;
    rest += strcspn(rest, "?");
    return *rest == '?' ? rest + 1 : rest;
}

static bool is_name(const char *name)
{
    size_t size = strlen(name);

    for (size_t i = 0; i < size; i++) {
        bool is_letter = (name[i] >= 'a' && name[i] <= 'z') || name[i] == '_';

        if (!is_letter && (i == 0 || name[i] < '0' || name[i] > '9')) {
            return false;
        }
    }
    /* PostgreSQL keeps names that begin with "pg_" to itself. */
    return size > 0 && size <= POSTGRES_SCHEMA_BYTES && strncmp(name, "pg_", 3) != 0;
}

/* The @size bytes of @setting behind @name, if it is that, as a string in place of @value. */
static bool take(const char *setting, size_t size, const char *name, char **value)
{
    size_t name_size = strlen(name);

    if (strncmp(setting, name, name_size) != 0) {
        return false;
    }
    free(*value);
    *value = memory_copy_string(setting + name_size);
    (*value)[size - name_size] = '\0';
    return true;
}

static enum status check_name(const char *what, const char *name, struct error *error)
{
    return name == NULL || is_name(name)
               ? STATUS_OK
               : error_set(
                     error, STATUS_INVALID,
                     "the name of the %s in the PostgreSQL URL must have at most %u lower-case "
                     "letters, digits or \"_\", and must not start with a digit or \"pg_\"",
                     what, POSTGRES_SCHEMA_BYTES);
}

/* Take what is ours out of the settings. */
static enum status split(const char *text, struct postgres_url *url, struct error *error)
{
    const char *setting = settings_of(text);
    struct buffer left = BUFFER_EMPTY;
    bool is_first = true;
    enum status status;

    buffer_append(&left, text, (size_t)(setting - text) - (setting[-1] == '?'));
    while (*setting != '\0') {
        size_t size = strcspn(setting, "&");

        if (!take(setting, size, SCHEMA, &url->schema) &&
            !take(setting, size, READER, &url->reader)) {
            buffer_append_byte(&left, is_first ? '?' : '&');
            buffer_append(&left, setting, size);
            is_first = false;
        }
        setting += size + (setting[size] == '&');
    }
    url->libpq = text_of(&left);
    status = check_name("schema", url->schema, error);
    return status == STATUS_OK ? check_name("reader", url->reader, error) : status;
}

char *postgres_url_nth(const char *list, unsigned n)
{
    char *element;

    for (; n > 0; n--) {
        list += strcspn(list, ",");
        if (*list++ == '\0') {
            return NULL;
        }
    }
    element = memory_copy_string(list);
    element[strcspn(element, ",")] = '\0';
    return element;
}

/* NULL also if it is empty, which is the same to libpq. */
static const char *value_of(const PQconninfoOption *options, const char *keyword)
{
    for (; options->keyword != NULL; options++) {
        if (strcmp(options->keyword, keyword) == 0) {
            return options->val == NULL || options->val[0] == '\0' ? NULL : options->val;
        }
    }
    return NULL;
}

static const char *or_empty(const char *text)
{
    return text == NULL ? "" : text;
}

/* What a "/" or "@" in a password makes of the rest of it, if it is not written as %XX: then it
 * must be shown to nobody. */
static bool may_be_shown(const PQconninfoOption *options)
{
    const char *host = value_of(options, "host");
    const char *port = value_of(options, "port");
    const char *database = value_of(options, "dbname");

    return (host == NULL || strpbrk(host, "@?") == NULL) &&
           (port == NULL || port[strspn(port, "0123456789,")] == '\0') &&
           (database == NULL || strpbrk(database, "@/?:") == NULL);
}

static bool is_port(const char *text)
{
    unsigned long port = strtoul(text, NULL, 10);

    return text[0] == '\0' || (port > 0 && port <= UINT16_MAX);
}

/* What libpq would look up as something else, or find wrong only when it connects. */
static enum status check_hosts(const char *hosts, const char *ports, struct error *error)
{
    enum status status = STATUS_OK;
    char *element;

    for (unsigned i = 0; (element = postgres_url_nth(hosts, i)) != NULL; i++) {
        if (address_is_wrong_number(element)) {
            status = error_set(error, STATUS_INVALID,
                               "the host \"%s\" in the PostgreSQL URL is not a valid IPv4 address",
                               element);
        }
        free(element);
    }
    for (unsigned i = 0; (element = postgres_url_nth(ports, i)) != NULL; i++) {
        if (!is_port(element)) { /* It may be a password that has no host behind it. */
            status = error_set(error, STATUS_INVALID,
                               "a port in the PostgreSQL URL is not a number from 1 to 65535");
        }
        free(element);
    }
    return status;
}

static void append_host(struct buffer *text, const char *host)
{
    bool is_ipv6 = strchr(host, ':') != NULL;

    buffer_append_string(text, is_ipv6 ? "[" : "");
    percent_encode(slice_of_string(host), is_ipv6 ? PERCENT_UNRESERVED ":" : PERCENT_UNRESERVED,
                   text);
    buffer_append_string(text, is_ipv6 ? "]" : "");
}

static void append_hosts(struct buffer *text, const char *hosts, const char *ports)
{
    char *host;

    for (unsigned i = 0; (host = postgres_url_nth(hosts, i)) != NULL; i++) {
        /* One port is that of all. */
        char *port = postgres_url_nth(ports, strchr(ports, ',') == NULL ? 0 : i);

        buffer_append_string(text, i == 0 ? "" : ",");
        append_host(text, host);
        if (port != NULL && port[0] != '\0') {
            buffer_append_format(text, ":%s", port);
        }
        free(port);
        free(host);
    }
}

static bool is_in_front(const char *keyword)
{
    return strcmp(keyword, "user") == 0 || strcmp(keyword, "host") == 0 ||
           strcmp(keyword, "port") == 0 || strcmp(keyword, "dbname") == 0;
}

static void append_setting(struct buffer *text, const char *keyword, const char *value,
                           bool *is_first)
{
    buffer_append_byte(text, *is_first ? '?' : '&');
    *is_first = false;
    percent_encode(slice_of_string(keyword), PERCENT_UNRESERVED, text);
    buffer_append_byte(text, '=');
    percent_encode(slice_of_string(value), PERCENT_UNRESERVED, text);
}

/* Put together anew from what libpq understood, without what libpq marks as secret. */
static char *show(const PQconninfoOption *options, const struct postgres_url *url,
                  const char *default_schema)
{
    const char *user = value_of(options, "user");
    const char *host = value_of(options, "host");
    const char *port = value_of(options, "port");
    const char *database = value_of(options, "dbname");
    struct buffer text = BUFFER_EMPTY;
    bool is_first = true;

    buffer_append_string(&text, "postgres://");
    if (user != NULL) {
        percent_encode(slice_of_string(user), PERCENT_UNRESERVED, &text);
        buffer_append_byte(&text, '@');
    }
    append_hosts(&text, or_empty(host), or_empty(port));
    if (database != NULL) {
        buffer_append_byte(&text, '/');
        percent_encode(slice_of_string(database), PERCENT_UNRESERVED, &text);
    }
    for (; options->keyword != NULL; options++) {
        bool is_secret = strchr(options->dispchar, '*') != NULL;

        if (options->val != NULL && !is_secret && !is_in_front(options->keyword)) {
            append_setting(&text, options->keyword, options->val, &is_first);
        }
    }
    if (strcmp(url->schema, default_schema) != 0) {
        append_setting(&text, "schema", url->schema, &is_first);
    }
    if (url->reader != NULL) {
        append_setting(&text, "reader", url->reader, &is_first);
    }
    return text_of(&text);
}

/* True if libpq accepts a URL that has only the @size bytes of @setting. */
static bool is_accepted(const char *setting, size_t size)
{
    struct buffer url = BUFFER_EMPTY;
    PQconninfoOption *options;
    bool is_parsed;

    buffer_append_format(&url, "postgres://?%.*s", (int)size, setting);
    buffer_append_byte(&url, 0);
    options = PQconninfoParse((const char *)url.data, NULL);
    is_parsed = options != NULL;
    PQconninfoFree(options);
    buffer_close(&url);
    return is_parsed;
}

/* Name the first setting of @url that libpq rejects, such as one that is meant for another driver.
 * libpq's own message may quote the password, and so may any text before an "@". */
static enum status explain_refusal(const char *url, struct error *error)
{
    const char *setting = settings_of(url);

    while (*setting != '\0') {
        const size_t size = strcspn(setting, "&");
        const size_t name_size = strspn(setting, SETTING_NAME_BYTES);

        if (setting[name_size] == '=' && strchr(setting, '@') == NULL &&
            !is_accepted(setting, size)) {
            return error_set(error, STATUS_INVALID,
                             "libpq does not accept the setting \"%.*s\" in the PostgreSQL URL: "
                             "remove it, or correct it",
                             (int)name_size, setting);
        }
        setting += size + (setting[size] == '&');
    }
    return not_a_url(error);
}

enum status postgres_url_parse(struct postgres_url *url, const char *text,
                               const char *default_schema, struct error *error)
{
    struct postgres_url parsed = {.libpq = NULL};
    enum status status = split(text, &parsed, error);
    PQconninfoOption *options;

    if (status != STATUS_OK) {
        postgres_url_close(&parsed);
        return status;
    }
    parsed.schema = parsed.schema == NULL ? memory_copy_string(default_schema) : parsed.schema;
    options = PQconninfoParse(parsed.libpq, NULL);
    if (options == NULL || !may_be_shown(options)) {
        status = options == NULL ? explain_refusal(parsed.libpq, error) : not_a_url(error);
        PQconninfoFree(options); /* Accepts NULL. */
        postgres_url_close(&parsed);
        return status;
    }
    status = check_hosts(or_empty(value_of(options, "host")), or_empty(value_of(options, "port")),
                         error);
    parsed.shown = show(options, &parsed, default_schema);
    PQconninfoFree(options);
    if (status != STATUS_OK) {
        postgres_url_close(&parsed);
        return status;
    }
    *url = parsed;
    return STATUS_OK;
}

void postgres_url_close(struct postgres_url *url)
{
    free(url->libpq);
    free(url->shown);
    free(url->schema);
    free(url->reader);
    *url = (struct postgres_url){.libpq = NULL};
}
