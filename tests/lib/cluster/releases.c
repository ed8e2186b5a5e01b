#include "tests/lib/cluster/releases.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#define PAGE HOLDFAST_SOURCE "/docs/compatibility.md"

unsigned releases_load(struct release releases[RELEASES_MAX])
{
    FILE *page = fopen(PAGE, "re");
    char line[1024];
    unsigned count = 0;

    if (page == NULL) {
        fail_msg("could not open %s", PAGE);
    }
    while (count < RELEASES_MAX && fgets(line, sizeof line, page) != NULL) {
        struct release *release = &releases[count];

        release->format = count + 1;
        count += sscanf(line, "| %*[0-9.] | `%40[0-9a-f]` |", release->commit) == 1;
    }
    (void)fclose(page); /* Only read. */
    if (count == 0) {
        fail_msg("no table of released commits in %s", PAGE);
    }
    return count;
}
