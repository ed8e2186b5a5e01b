#include "tools/backup/service_directory.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/core/memory.h"
#include "base/os/files.h"
#include "base/os/saved_text.h"
#include "daemon/settings/config_file.h"
#include "daemon/settings/options.h"
#include "tools/backup/apart.h"
#include "tools/cli/cli_run.h"

#define MAX_ENVIRONMENT_BYTES (1U << 20)

const struct service_files service_package_files = {
    .settings = CLI_SERVICE_FILE,
    .environment = "/etc/holdfast/holdfast.env",
};

static void set_variable(struct slice line)
{
    struct buffer copy = BUFFER_EMPTY;
    char *name;
    char *equals;

    while (line.size > 0 && isblank(line.data[line.size - 1])) {
        line.size--;
    }
    buffer_append_slice(&copy, line);
    buffer_append_byte(&copy, '\0');
    name = (char *)copy.data + strspn((char *)copy.data, " \t");
    equals = strchr(name, '=');
    if (equals != NULL && strchr("#;=", name[0]) == NULL) {
        char *value = saved_text_unquote(equals + 1 + strspn(equals + 1, " \t"));

        name[strcspn(name, " \t=")] = '\0';
        (void)setenv(name, value, 1); /* Cannot fail: the name is valid. */
        free(value);
    }
    buffer_close(&copy);
}

static void load_environment(const char *path)
{
    struct buffer text = BUFFER_EMPTY;
    struct error unreadable;
    struct slice line;

    if (saved_text_read(path, MAX_ENVIRONMENT_BYTES, &text, &unreadable) != STATUS_OK) {
        return;
    }
    for (struct slice rest = buffer_slice(&text); saved_text_next_line(&rest, &line);) {
        set_variable(line);
    }
    buffer_close(&text);
}

struct search {
    const struct service_files *files;
    char *directory;
};

/* Read the data directory from the service's settings, which can use its environment variables and
 * relative paths. Runs in a child process, which adopts that environment and working directory. */
static enum status find_as_service(void *data, struct error *error)
{
    const struct search *search = data;
    struct options options = {.data_directory = NULL};
    enum status status = STATUS_OK;

    if (clearenv() != 0 || chdir("/") != 0) {
        return files_error("enter", "/", error);
    }
    load_environment(search->files->environment);
    if (access(search->files->settings, R_OK) == 0) {
        status = config_file_read(search->files->settings, &options, &options.warnings, error);
    }
    if (options_read_environment(&options, status == STATUS_OK ? error : NULL) != STATUS_OK) {
        status = STATUS_INVALID;
    }
    if (options.data_directory != NULL) {
        (void)snprintf(search->directory, PATH_MAX, "%s", options.data_directory);
    }
    options_close(&options);
    return status;
}

enum status service_directory_find(const struct service_files *files, char directory[PATH_MAX],
                                   struct error *error)
{
    struct search search = {.files = files, .directory = directory};
    struct apart apart = {.run = find_as_service,
                          .data = &search,
                          .result = directory,
                          .result_bytes = PATH_MAX,
                          .directory = files->settings};

    memset(directory, 0, PATH_MAX);
    return apart_run(&apart, error);
}

bool service_directory_is_same(const char *a, const char *b)
{
    struct stat first;
    struct stat second;

    if (stat(a, &first) == 0 && stat(b, &second) == 0) {
        return first.st_dev == second.st_dev && first.st_ino == second.st_ino;
    }
    return strcmp(a, b) == 0;
}
