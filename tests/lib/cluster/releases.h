/* The previous release, which is the only one whose programs the tests run. It is the last row of
 * the table in docs/compatibility.md.
 *
 * Main thread only: a table that cannot be read ends the test. */
#ifndef HOLDFAST_TESTS_RELEASES_H
#define HOLDFAST_TESTS_RELEASES_H

#define RELEASES_COMMIT_BYTES 41

void releases_find_previous(char commit[RELEASES_COMMIT_BYTES]);

#endif
