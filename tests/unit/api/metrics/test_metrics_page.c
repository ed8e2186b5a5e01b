/* docs/metrics.md matches the table of metrics. */
#include "api/metrics/metric_table.h"
#include "tests/lib/base/generated_file.h"

static const char introduction[] =
    "# Metrics\n"
    "\n"
    "Every node serves these metrics at `/metrics`, in the Prometheus text format. See "
    "[Monitoring](monitoring.md) for the setup.\n"
    "This page is generated from the code by `make reference`.\n";

/* Names of flags, paths, fields and metrics become code. With @is_code, all words do. */
static void add_words(struct buffer *page, const char *text, bool is_code)
{
    while (*text != '\0') {
        int size = (int)strcspn(text, " ,.;");
        int gap = (int)strspn(text + size, " ,.;");
        bool is_name = text[0] == '-' || text[0] == '/' || memchr(text, '_', (size_t)size) != NULL;
        const char *mark = is_code || is_name ? "`" : "";

        buffer_append_format(page, "%s%.*s%s%.*s", mark, size, text, mark, gap, text + size);
        text += size + gap;
    }
}

static void write_page(struct buffer *page)
{
    buffer_append_string(page, introduction);
    for (size_t i = 0; i < metric_table_rows; i++) {
        const struct metric *row = &metric_table[i];

        if (row->name == NULL) {
            buffer_append_format(page, "\n## %s\n\n", row->section);
            if (row->help != NULL) {
                buffer_append_format(page, "%s\n\n", row->help);
            }
            buffer_append_string(page,
                                 "| name | type | labels | meaning |\n| --- | --- | --- | --- |\n");
            continue;
        }
        buffer_append_format(page, "| `%s` | %s | ", row->name, row->type);
        add_words(page, row->labels == NULL ? "" : row->labels, true);
        buffer_append_string(page, " | ");
        add_words(page, row->help, false);
        buffer_append_string(page, " |\n");
    }
}

int main(int argc, char **argv)
{
    const struct generated_file file = {HOLDFAST_SOURCE "/docs/metrics.md", write_page,
                                        "run \"make reference\" in the build directory"};

    return generated_file_main(argc, argv, file);
}
