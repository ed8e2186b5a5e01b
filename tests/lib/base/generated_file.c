#include "tests/lib/base/generated_file.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/os/saved_text.h"

#define MAX_PAGE_BYTES (1U << 20)

static void the_file_is_up_to_date(void **state)
{
    const struct generated_file *file = *state;
    struct buffer expected = BUFFER_EMPTY;
    struct buffer found = BUFFER_EMPTY;
    bool is_same;

    file->write(&expected);
    is_same = saved_text_read(file->path, MAX_PAGE_BYTES, &found, NULL) == STATUS_OK &&
              slice_equals(buffer_slice(&expected), buffer_slice(&found));
    buffer_close(&expected);
    buffer_close(&found);
    if (!is_same) {
        fail_msg("%s differs from the code: %s", file->path, file->advice);
    }
}

int generated_file_main(int argc, char **argv, struct generated_file file)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_prestate(the_file_is_up_to_date, &file)};

    if (argc == 2 && strcmp(argv[1], "--print") == 0) {
        struct buffer page = BUFFER_EMPTY;
        bool is_written;

        file.write(&page);
        is_written = fwrite(page.data, 1, page.size, stdout) == page.size && fflush(stdout) == 0;
        buffer_close(&page);
        return is_written ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
