/* Lets a test store uncompressed events, as early releases did. Link the program with
 * --wrap=event_compressor_run. */
#ifndef HOLDFAST_TESTS_PLAIN_EVENTS_H
#define HOLDFAST_TESTS_PLAIN_EVENTS_H

#include <stdbool.h>

/* While @are_plain is true, the API compresses no appended event. */
void plain_events_set(bool are_plain);

#endif
