#include "tests/lib/base/fstab.h"

#include <mntent.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* What the linker calls it: __real_ is the C library's, __wrap_ is ours. */
FILE *__real_setmntent(const char *path, const char *mode);
FILE *__wrap_setmntent(const char *path, const char *mode);

static char table[256]; /* "": the system's. */

FILE *__wrap_setmntent(const char *path, const char *mode)
{
    return __real_setmntent(table[0] != '\0' && strcmp(path, "/etc/fstab") == 0 ? table : path,
                            mode);
}

void fstab_write(const char *directory, const char *mount_point)
{
    FILE *file;

    (void)snprintf(table, sizeof table, "%s/fstab", directory);
    file = fopen(table, "w");
    assert_non_null(file);
    assert_true(fprintf(file,
                        "# A comment\n/dev/sdz1 none swap sw 0 0\n"
                        "backup:/x %s nfs defaults 0 0\n",
                        mount_point) > 0);
    assert_int_equal(fclose(file), 0);
}

void fstab_forget(void)
{
    table[0] = '\0';
}
