#include "tests/lib/base/test_authority.h"

#include <stdio.h>

#include "base/core/check.h"
#include "tests/lib/base/scratch.h"

struct authority_file *test_authority_open(struct buffer *ca)
{
    struct authority *authority = authority_new();
    struct authority_file *file = NULL;
    char directory[SCRATCH_BYTES];
    char path[SCRATCH_BYTES + 16];

    scratch_directory(directory, "authority");
    (void)snprintf(path, sizeof path, "%s/authority.pem", directory);
    authority_write_public(authority, ca);
    CHECK(authority_file_store(path, authority, NULL) == STATUS_OK);
    CHECK(authority_file_open(path, &file, NULL) == STATUS_OK);
    authority_release(authority);
    scratch_remove(directory);
    return file;
}
