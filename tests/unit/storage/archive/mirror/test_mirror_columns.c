/* The column lists still describe the tables that released versions created. */
#include "storage/archive/mirror/mirror_columns.h"
#include "tests/lib/base/generated_file.h"

static void write_page(struct buffer *page)
{
    for (enum mirror_table table = 0; table < MIRROR_LAYOUTS; table++) {
        buffer_append_format(page, "%s;\n", mirror_create_sql(table));
    }
}

int main(int argc, char **argv)
{
    const struct generated_file file = {HOLDFAST_SOURCE "/tests/released/mirror.sql", write_page,
                                        "existing databases need a new step in mirror_tables.c"};

    return generated_file_main(argc, argv, file);
}
