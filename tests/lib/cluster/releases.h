/* The released commits that later versions have to be compatible with: the table in
 * docs/compatibility.md is the only place that names them.
 *
 * Main thread only: a table that cannot be read ends the test. */
#ifndef HOLDFAST_TESTS_RELEASES_H
#define HOLDFAST_TESTS_RELEASES_H

#define RELEASES_MAX          16
#define RELEASES_COMMIT_BYTES 41

struct release {
    unsigned format; /* Of the data that it stores. */
    char commit[RELEASES_COMMIT_BYTES];
};

/* Gives how many there are: at least one. */
unsigned releases_load(struct release releases[RELEASES_MAX]);

#endif
