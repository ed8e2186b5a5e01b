/* Another /etc/fstab, for tests that are linked with --wrap=setmntent. */
#ifndef HOLDFAST_TESTS_FSTAB_H
#define HOLDFAST_TESTS_FSTAB_H

/* Until fstab_forget(), it is a file in @directory, and wants a file system at @mount_point. */
void fstab_write(const char *directory, const char *mount_point);
void fstab_forget(void);

#endif
