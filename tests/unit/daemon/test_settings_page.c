/* docs/settings.md matches the table of settings. With --print, this program prints the page
 * instead, for "make reference". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/core/buffer.h"
#include "base/os/saved_text.h"
#include "daemon/setting.h"

#define MAX_PAGE_BYTES (1U << 20)

static const char introduction[] =
    "# Settings\n\n"
    "<!-- Generated from daemon/setting.c by \"make reference\". Do not edit. -->\n\n"
    "This page lists every setting of `holdfastd`. A flag overrides the environment variable, "
    "which overrides the configuration file.\n"
    "For the file's syntax, `--config`, `--check-config` and tuning advice, see "
    "[Operations](operations.md#settings).\n";

/* Flags, URLs and paths become code, so that Markdown leaves them alone. */
static void add_text(struct buffer *page, const char *text)
{
    while (*text != '\0') {
        size_t size = strcspn(text, " \n");
        bool is_code =
            strncmp(text, "--", 2) == 0 || text[0] == '/' || memmem(text, size, "://", 3) != NULL;

        if (is_code) {
            size -= strchr(",:;)", text[size - 1]) != NULL ? 1 : 0;
            size -= text[size - 1] == '.' && text[size - 2] != '.' ? 1 : 0;
            buffer_append_format(page, "`%.*s`", (int)size, text);
        } else {
            size = size == 0 ? 1 : size;
            buffer_append(page, text, size);
        }
        text += size;
    }
}

static void add_row(struct buffer *page, const struct setting *setting)
{
    char variable[SETTING_VARIABLE_BYTES];

    buffer_append_format(page, "| `--%s%s", setting->name, setting->placeholder == NULL ? "" : " ");
    for (const char *c = setting->placeholder; c != NULL && *c != '\0'; c++) {
        buffer_append_format(page, "%s%c", *c == '|' ? "\\" : "", *c);
    }
    buffer_append_format(page, "` | `%s` | `%s` | ", setting_variable(setting->name, variable),
                         setting->name);
    if (setting->fallback != NULL) {
        buffer_append_format(page, "`%s` ", setting->fallback);
    }
    buffer_append_format(page, "| ");
    add_text(page, setting->help);
    buffer_append_format(page, " |\n");
}

static void write_page(struct buffer *page)
{
    const struct setting *setting;

    buffer_append_format(page, "%s\n## Values\n\n", introduction);
    add_text(page, SETTING_SYNTAX);
    for (size_t i = 0; (setting = setting_at(i)) != NULL; i++) {
        const char *title = setting_group_title(setting);

        if (title != NULL) {
            buffer_append_format(page,
                                 "\n## %s settings\n\n"
                                 "| flag | environment variable | file key | default | meaning |\n"
                                 "| --- | --- | --- | --- | --- |\n",
                                 title);
        }
        add_row(page, setting);
    }
}

static void the_page_is_up_to_date(void **state)
{
    struct buffer expected = BUFFER_EMPTY;
    struct buffer found = BUFFER_EMPTY;
    bool is_same;

    (void)state;
    write_page(&expected);
    is_same = saved_text_read(HOLDFAST_SOURCE "/docs/settings.md", MAX_PAGE_BYTES, &found, NULL) ==
                  STATUS_OK &&
              slice_equals(buffer_slice(&expected), buffer_slice(&found));
    buffer_close(&expected);
    buffer_close(&found);
    if (!is_same) {
        fail_msg("docs/settings.md is out of date: run \"make reference\" in the build directory");
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_page_is_up_to_date)};

    if (argc == 2 && strcmp(argv[1], "--print") == 0) {
        struct buffer page = BUFFER_EMPTY;
        bool is_written;

        write_page(&page);
        is_written = fwrite(page.data, 1, page.size, stdout) == page.size && fflush(stdout) == 0;
        buffer_close(&page);
        return is_written ? EXIT_SUCCESS : EXIT_FAILURE;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
