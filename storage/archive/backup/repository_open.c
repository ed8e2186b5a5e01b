#include "storage/archive/backup/repository_open.h"

#include <string.h>

#include "storage/archive/postgres/postgres.h"
#include "storage/archive/repository/repository_private.h"
#include "storage/archive/s3/s3.h"

static const struct repository_kind *const kinds[] = {
    &repository_directory,
    &repository_postgres,
    &repository_s3,
};

static bool begins_with_scheme_of(const char *url, const struct repository_kind *kind)
{
    for (size_t i = 0; i < sizeof kind->schemes / sizeof kind->schemes[0]; i++) {
        size_t size = kind->schemes[i] == NULL ? 0 : strlen(kind->schemes[i]);

        if (size > 0 && strncmp(url, kind->schemes[i], size) == 0 &&
            strncmp(url + size, "://", 3) == 0) {
            return true;
        }
    }
    return false;
}

enum status repository_open(const struct repository_options *options,
                            struct repository **repository, struct error *error)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (begins_with_scheme_of(options->url, kinds[i])) {
            enum status status = kinds[i]->open(options, repository, error);

            if (status == STATUS_OK) {
                (*repository)->kind = kinds[i];
                (*repository)->options = *options;
                (*repository)->options.url = NULL;
            }
            return status;
        }
    }
    /* Do not quote the URL in the message, because it may contain a password. */
    return error_set(error, STATUS_INVALID,
                     "the URL of a repository must start with file://, s3:// or postgres://");
}
