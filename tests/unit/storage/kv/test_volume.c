/* Which file systems are no place for a state. */
#include <linux/magic.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/kv/volume.h"

static void network_file_systems_are_known(void **state)
{
    (void)state;
    assert_string_equal(volume_network_name(NFS_SUPER_MAGIC), "NFS");
    assert_string_equal(volume_network_name((int)CIFS_SUPER_MAGIC), "SMB"); /* Below zero. */
    assert_string_equal(volume_network_name(V9FS_MAGIC), "9P");
}

static void local_file_systems_are_no_reason_to_warn(void **state)
{
    (void)state;
    assert_null(volume_network_name(EXT4_SUPER_MAGIC));
    assert_null(volume_network_name(TMPFS_MAGIC));
    assert_null(volume_network_name(OVERLAYFS_SUPER_MAGIC));
    assert_null(volume_network_name(0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(network_file_systems_are_known),
        cmocka_unit_test(local_file_systems_are_no_reason_to_warn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
