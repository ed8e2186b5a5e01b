#include "base/os/file_tree.h"

#include <errno.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/os/files.h"

#define OPEN_DIRECTORIES 8

static int remove_one(const char *path, const struct stat *facts, int kind, struct FTW *place)
{
    (void)facts;
    (void)kind;
    (void)place;
    return remove(path);
}

enum status file_tree_remove(const char *directory, const char *entry, struct error *error)
{
    char *path = files_join(directory, entry);
    enum status status = STATUS_OK;

    if (nftw(path, remove_one, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS) != 0 && errno != ENOENT) {
        status = files_error("remove", path, error);
    }
    free(path);
    return status;
}
