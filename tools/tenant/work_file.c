#include "tools/tenant/work_file.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/os/files.h"

static enum status fail(const struct work_file *file, const char *action, struct error *error)
{
    return error_set(error, status_from_errno(errno),
                     "could not %s a temporary file in \"%s\": %s; choose another directory with "
                     "--work-dir",
                     action, file->directory, strerror(errno));
}

enum status work_file_open(struct work_file *file, const char *directory, struct error *error)
{
    char *path = files_join(directory, "/holdfast-XXXXXX");
    const int fd = mkstemp(path);
    enum status status = STATUS_OK;

    *file = (struct work_file){.directory = directory};
    if (fd >= 0 && unlink(path) == 0) {
        file->stream = fdopen(fd, "w+");
    }
    if (file->stream == NULL) {
        status = fail(file, "create", error);
    }
    if (status != STATUS_OK && fd >= 0) {
        (void)close(fd); /* Nothing was written. */
    }
    free(path);
    return status;
}

enum status work_file_write(struct work_file *file, struct slice bytes, struct error *error)
{
    return bytes.size == 0 || fwrite(bytes.data, bytes.size, 1, file->stream) == 1
               ? STATUS_OK
               : fail(file, "write", error);
}

enum status work_file_rewind(struct work_file *file, struct error *error)
{
    return fflush(file->stream) == 0 && fseek(file->stream, 0, SEEK_SET) == 0
               ? STATUS_OK
               : fail(file, "write", error);
}

enum status work_file_read(struct work_file *file, void *bytes, size_t size, struct error *error)
{
    if (fread(bytes, size, 1, file->stream) == 1) {
        return STATUS_OK;
    }
    return ferror(file->stream) ? fail(file, "read", error) : STATUS_END;
}

void work_file_close(struct work_file *file)
{
    if (file->stream != NULL) {
        (void)fclose(file->stream); /* The contents are no longer needed. */
        file->stream = NULL;
    }
}
