/* Reading ahead: as the system sees it, in /proc/self/smaps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "storage/kv/read_ahead.h"

#define PAGES 16u
#define PAGE  65536u
#define GIB   (1ull << 30)

/* Is the map with @place one that is read at random ("rr")? */
static bool is_random(const void *place)
{
    FILE *maps = fopen("/proc/self/smaps", "re");
    bool is_there = false;
    bool is_random = false;
    char line[512];

    assert_non_null(maps);
    while (fgets(line, sizeof line, maps) != NULL) {
        void *begin;
        void *end;

        if (sscanf(line, "%p-%p ", &begin, &end) == 2) {
            is_there = place >= begin && place < end;
        } else if (is_there && strncmp(line, "VmFlags:", 8) == 0) {
            is_random = strstr(line, " rr") != NULL;
        }
    }
    assert_int_equal(fclose(maps), 0);
    return is_random;
}

static void a_state_that_outgrows_memory_is_not_read_ahead(void **state)
{
    FILE *file = tmpfile();
    size_t size = (size_t)PAGES * PAGE;
    struct read_ahead read_ahead;
    char *map;

    (void)state;
    assert_non_null(file);
    assert_int_equal(fseek(file, (long)size, SEEK_SET), 0);
    assert_int_equal(fputc(0, file), 0);
    map = mmap(NULL, size, PROT_READ, MAP_SHARED, fileno(file), 0);
    assert_true(map != MAP_FAILED);

    read_ahead = read_ahead_of(map + 5 * PAGE);
    assert_ptr_equal(read_ahead.map, map);
    assert_int_equal(read_ahead.size, size);
    read_ahead_adjust(&read_ahead, 2 * GIB, 4 * GIB);
    assert_false(is_random(map));
    read_ahead_adjust(&read_ahead, 3 * GIB, 4 * GIB);
    assert_true(is_random(map));
    assert_true(is_random(map + size - 1));
    read_ahead_adjust(&read_ahead, 3 * GIB, 8 * GIB);
    assert_false(is_random(map));
    read_ahead_adjust(&read_ahead, 3 * GIB, 0);
    assert_false(is_random(map));

    assert_int_equal(munmap(map, size), 0);
    assert_int_equal(fclose(file), 0);
}

static void what_is_not_found_is_left_alone(void **state)
{
    struct read_ahead read_ahead = read_ahead_of(NULL);

    (void)state;
    assert_null(read_ahead.map);
    read_ahead_adjust(&read_ahead, 3 * GIB, GIB);
    assert_false(read_ahead.is_off);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_state_that_outgrows_memory_is_not_read_ahead),
        cmocka_unit_test(what_is_not_found_is_left_alone),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
