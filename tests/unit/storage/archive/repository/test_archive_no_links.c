/* A directory on a file system without hard links, as a repository. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

#include "storage/archive/backup/repository_open.h"
#include "tests/lib/archive/repository_contract.h"
#include "tests/lib/base/scratch.h"

/* What the linker calls in the place of linkat(). */
int __wrap_linkat(int from_directory, const char *from, int to_directory, const char *to,
                  int flags);

static int link_errno;

int __wrap_linkat(int from_directory, const char *from, int to_directory, const char *to, int flags)
{
    (void)from_directory;
    (void)from;
    (void)to_directory;
    (void)to;
    (void)flags;
    errno = link_errno;
    return -1;
}

/* FAT says EPERM, SMB EOPNOTSUPP, and some file systems of FUSE ENOSYS. */
static void the_contract_is_kept_without_hard_links(void **state)
{
    static const int numbers[] = {EPERM, EOPNOTSUPP, ENOSYS};
    char directory[SCRATCH_BYTES];
    char url[SCRATCH_BYTES + 16];
    struct repository *repository;
    struct error error;

    (void)state;
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        link_errno = numbers[i];
        scratch_directory(directory, "links");
        (void)snprintf(url, sizeof url, "file://%s", directory);
        assert_int_equal(
            repository_open(&(struct repository_options){.url = url}, &repository, &error),
            STATUS_OK);
        repository_contract(repository);
        repository_close(repository);
        scratch_remove(directory);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_contract_is_kept_without_hard_links)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
