#include "daemon/temporary.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file_tree.h"
#include "base/os/files.h"
#include "raft/model/identity.h"

#define FILE_MARK     "/" IDENTITY_TEMPORARY
#define FILE_CONTINUE "/continue"

static bool exists(const char *directory, const char *entry)
{
    char *path = files_join(directory, entry);
    bool is_there = access(path, F_OK) == 0;

    free(path);
    return is_there;
}

/* True if @directory has the marker of a temporary member. The marker permits deleting all data,
 * so only an empty regular file counts, not an operator's directory or notes of the same name. */
static bool has_mark(const char *directory)
{
    char *path = files_join(directory, FILE_MARK);
    struct stat facts;
    bool is_mark = lstat(path, &facts) == 0 && S_ISREG(facts.st_mode) && facts.st_size == 0;

    free(path);
    return is_mark;
}

enum status temporary_check(const char *directory, bool is_temporary, bool *is_marked,
                            struct error *error)
{
    *is_marked = has_mark(directory);
    if (*is_marked && !is_temporary) {
        return error_set(error, STATUS_INVALID,
                         "data directory \"%s\" belongs to a temporary member: set --temporary, or "
                         "use a new directory for a permanent member",
                         directory);
    }
    for (size_t i = 0; is_temporary && !*is_marked && data_entries[i].path != NULL; i++) {
        if ((data_entries[i].flags & DATA_WIPED) != 0 && exists(directory, data_entries[i].path)) {
            return error_set(error, STATUS_INVALID,
                             "--temporary: data directory \"%s\" holds data of a permanent member "
                             "(\"%s\"), which would be deleted: use a new directory",
                             directory, data_entries[i].path + 1);
        }
    }
    return STATUS_OK;
}

static enum status create(const char *directory, const char *entry, struct error *error)
{
    char *path = files_join(directory, entry);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    enum status status = fd < 0 || close(fd) != 0 ? files_error("create", path, error)
                                                  : files_sync_parent(path, error);

    free(path);
    return status;
}

static enum status prepare_locked(const char *directory, bool *continues, struct error *error)
{
    bool is_marked;
    enum status status = temporary_check(directory, true, &is_marked, error);

    if (status != STATUS_OK) {
        return status;
    }
    *continues = is_marked && exists(directory, FILE_CONTINUE);
    if (!is_marked) {
        return create(directory, FILE_MARK, error);
    }
    status = file_tree_remove(directory, FILE_CONTINUE, error);
    for (size_t i = 0; status == STATUS_OK && !*continues && data_entries[i].path != NULL; i++) {
        if ((data_entries[i].flags & DATA_WIPED) != 0) {
            status = file_tree_remove(directory, data_entries[i].path, error);
        }
    }
    return status;
}

enum status temporary_prepare(const char *directory, bool *continues, struct error *error)
{
    struct identity_directory *locked;
    enum status status = identity_lock(directory, &locked, error);

    if (status == STATUS_OK) {
        status = prepare_locked(directory, continues, error);
        identity_close(locked);
    }
    return status;
}

enum status temporary_keep(const char *directory, struct error *error)
{
    return create(directory, FILE_CONTINUE, error);
}
