/* What a process uses of its machine, and may use, by files like those of the system. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/os/usage.h"
#include "tests/lib/base/scratch.h"

#define MIB (1u << 20)

static char root[SCRATCH_BYTES];

/* Write @text to @path below the root, with the directories that it needs. */
static void write_file(const char *path, const char *text)
{
    char full[300];
    FILE *file;

    for (const char *end = strchr(path + 1, '/'); end != NULL; end = strchr(end + 1, '/')) {
        (void)snprintf(full, sizeof full, "%s%.*s", root, (int)(end - path), path);
        (void)mkdir(full, 0700); /* It may be there. */
    }
    (void)snprintf(full, sizeof full, "%s%s", root, path);
    file = fopen(full, "w");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

static int setup(void **state)
{
    (void)state;
    scratch_directory(root, "usage");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(root);
    return 0;
}

static void without_a_group_the_machine_is_the_limit(void **state)
{
    uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);

    (void)state;
    assert_true(usage_memory_limit_bytes(root) == machine);
    write_file("/proc/self/cgroup", "0::/\n");
    assert_true(usage_memory_limit_bytes(root) == machine);
    write_file("/sys/fs/cgroup/memory.max", "max\n");
    assert_true(usage_memory_limit_bytes(root) == machine);
}

static void the_lowest_limit_of_all_groups_counts(void **state)
{
    (void)state;
    write_file("/proc/self/cgroup", "0::/system.slice/holdfast.service\n");
    write_file("/sys/fs/cgroup/system.slice/holdfast.service/memory.max", "3145728\n");
    assert_int_equal(usage_memory_limit_bytes(root), 3 * MIB);
    write_file("/sys/fs/cgroup/system.slice/memory.max", "2097152\n");
    assert_int_equal(usage_memory_limit_bytes(root), 2 * MIB);
}

static void a_container_finds_its_limit_under_the_path_of_the_host(void **state)
{
    (void)state;
    write_file("/proc/self/cgroup", "0::/docker/5f0c\n");
    write_file("/sys/fs/cgroup/memory.max", "4194304\n");
    assert_int_equal(usage_memory_limit_bytes(root), 4 * MIB);
}

static void groups_of_version_1_have_a_limit_too(void **state)
{
    (void)state;
    write_file("/proc/self/cgroup", "5:cpu,cpuacct:/a\n4:memory:/a/b\n1:name=systemd:/a\n0::/a\n");
    write_file("/sys/fs/cgroup/memory/a/b/memory.limit_in_bytes", "9223372036854771712\n");
    write_file("/sys/fs/cgroup/memory/a/memory.limit_in_bytes", "5242880\n");
    assert_int_equal(usage_memory_limit_bytes(root), 5 * MIB);
}

static void memory_high_is_a_limit(void **state)
{
    (void)state;
    write_file("/proc/self/cgroup", "0::/a/b\n");
    write_file("/sys/fs/cgroup/a/b/memory.max", "3145728\n");
    write_file("/sys/fs/cgroup/a/b/memory.high", "max\n");
    assert_int_equal(usage_memory_limit_bytes(root), 3 * MIB);
    write_file("/sys/fs/cgroup/a/memory.high", "2097152\n");
    assert_int_equal(usage_memory_limit_bytes(root), 2 * MIB);
}

static void version_1_shows_the_limit_of_a_hidden_parent(void **state)
{
    (void)state;
    write_file("/proc/self/cgroup", "4:memory:/ecs/task/container\n");
    write_file("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    write_file(
        "/sys/fs/cgroup/memory/memory.stat",
        "cache 1\nhierarchical_memsw_limit 7\nhierarchical_memory_limit 6291456\ntotal_rss 2\n");
    assert_int_equal(usage_memory_limit_bytes(root), 6 * MIB);
}

static void a_configured_limit_counts_if_it_is_the_lowest(void **state)
{
    (void)state;
    write_file("/proc/self/cgroup", "0::/\n");
    write_file("/sys/fs/cgroup/memory.max", "3145728\n");
    usage_configure_memory_limit(2 * MIB);
    assert_int_equal(usage_memory_limit_bytes(root), 2 * MIB);
    usage_configure_memory_limit(4 * MIB);
    assert_int_equal(usage_memory_limit_bytes(root), 3 * MIB);
    usage_configure_memory_limit(0);
}

/* The system counts the pages of each mapping, and may be off by 64 of them. */
static void mapped_files_are_no_used_memory(void **state)
{
    int fd = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    uint64_t before = usage_memory_bytes();
    struct stat facts;
    size_t mapped = 0;
    void *own;

    (void)state;
    assert_int_equal(fstat(fd, &facts), 0);
    while (mapped < 16 * MIB) {
        assert_ptr_not_equal(
            mmap(NULL, (size_t)facts.st_size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0),
            MAP_FAILED);
        mapped += (size_t)facts.st_size;
    }
    assert_in_range(usage_memory_bytes(), 1, before + 8 * MIB);
    own = mmap(NULL, mapped, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1,
               0);
    assert_ptr_not_equal(own, MAP_FAILED);

    assert_true(usage_memory_bytes() > before + 8 * MIB);

    assert_int_equal(munmap(own, mapped), 0);
    assert_int_equal(close(fd), 0);
}

static void open_files_are_counted(void **state)
{
    unsigned before = usage_descriptors();
    FILE *file = fopen("/dev/null", "r");

    (void)state;
    assert_non_null(file);
    assert_int_equal(usage_descriptors(), before + 1);
    assert_int_equal(fclose(file), 0);
    assert_int_equal(usage_descriptors(), before);
}

static void a_process_that_can_open_no_more_files_has_its_limit_open(void **state)
{
    struct rlimit usual;
    struct rlimit lowered;
    int lowest_free = open("/dev/null", O_RDONLY);
    unsigned count;

    (void)state;
    assert_int_equal(close(lowest_free), 0);
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &usual), 0);
    lowered = (struct rlimit){.rlim_cur = (rlim_t)lowest_free, .rlim_max = usual.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &lowered), 0);
    count = usage_descriptors();
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &usual), 0);
    assert_int_equal(count, lowest_free);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(without_a_group_the_machine_is_the_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(the_lowest_limit_of_all_groups_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(a_container_finds_its_limit_under_the_path_of_the_host,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(groups_of_version_1_have_a_limit_too, setup, teardown),
        cmocka_unit_test_setup_teardown(memory_high_is_a_limit, setup, teardown),
        cmocka_unit_test_setup_teardown(version_1_shows_the_limit_of_a_hidden_parent, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_configured_limit_counts_if_it_is_the_lowest, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(mapped_files_are_no_used_memory, setup, teardown),
        cmocka_unit_test(open_files_are_counted),
        cmocka_unit_test(a_process_that_can_open_no_more_files_has_its_limit_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
