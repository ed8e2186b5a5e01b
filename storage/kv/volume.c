#include "storage/kv/volume.h"

#include <linux/magic.h>
#include <stddef.h>
#include <sys/vfs.h>

#include "base/os/log.h"

/* LMDB must not be used on remote file systems, even from a single host (lmdb.h, "Caveats"). FUSE
 * is not listed, because its type does not reveal the underlying storage. */
const char *volume_network_name(long type)
{
    /* Mask to 32 bits, because some magic numbers arrive sign-extended. */
    switch ((unsigned long)type & 0xffffffff) {
    case NFS_SUPER_MAGIC:
        return "NFS";
    case SMB_SUPER_MAGIC:
    case CIFS_SUPER_MAGIC:
    case SMB2_SUPER_MAGIC:
        return "SMB";
    case CEPH_SUPER_MAGIC:
        return "CephFS";
    case AFS_SUPER_MAGIC:
    case AFS_FS_MAGIC:
        return "AFS";
    case V9FS_MAGIC:
        return "9P";
    default:
        return NULL;
    }
}

void volume_warn(const char *directory)
{
    struct statfs facts;
    const char *name =
        statfs(directory, &facts) == 0 ? volume_network_name((long)facts.f_type) : NULL;

    if (name != NULL) {
        log_warn(
            "store",
            "the data directory is on a network file system, which can damage the state: use a "
            "local disk type={file_system}%s path=\"%s\"",
            name, directory);
    }
}
