#include "storage/archive/s3/aws_secret.h"

#include <stdlib.h>
#include <string.h>

const char *aws_environment(const char *name)
{
    const char *value = getenv(name);

    return value == NULL || value[0] == '\0' ? NULL : value;
}

bool aws_is_plain(const char *text)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (*c <= 0x20 || *c >= 0x7f) {
            return false;
        }
    }
    return true;
}

void aws_close_secret(struct buffer *text)
{
    if (text->data != NULL) {
        explicit_bzero(text->data, text->size);
    }
    buffer_close(text);
}
