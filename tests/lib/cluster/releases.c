#include "tests/lib/cluster/releases.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define PAGE HOLDFAST_SOURCE "/docs/compatibility.md"

void releases_find_previous(char commit[RELEASES_COMMIT_BYTES])
{
    FILE *page = fopen(PAGE, "re");
    char line[1024];
    char row[RELEASES_COMMIT_BYTES];

    if (page == NULL) {
        fail_msg("could not open %s", PAGE);
    }
    commit[0] = '\0';
    while (fgets(line, sizeof line, page) != NULL) {
        if (sscanf(line, "| %*[0-9.] | `%40[0-9a-f]` |", row) == 1) {
            memcpy(commit, row, sizeof row);
        }
    }
    (void)fclose(page); /* Only read. */
    if (commit[0] == '\0') {
        fail_msg("no table of released commits in %s", PAGE);
    }
}
