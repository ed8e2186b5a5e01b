/* docs/settings.md matches the table of settings. With --print, this program prints the page
 * instead, for "make reference". */
#include <string.h>

#include "daemon/settings/setting.h"
#include "tests/lib/base/generated_file.h"

static const char introduction[] =
    "# Settings\n\n"
    "<!-- Generated from daemon/settings/setting.c by \"make reference\". Do not edit. -->\n\n"
    "This page lists every setting of `holdfastd`. A flag overrides the environment variable, "
    "which overrides the configuration file.\n"
    "For the file's syntax, `--config` and `--check-config`, see "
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

int main(int argc, char **argv)
{
    const struct generated_file file = {HOLDFAST_SOURCE "/docs/settings.md", write_page,
                                        "run \"make reference\" in the build directory"};

    return generated_file_main(argc, argv, file);
}
