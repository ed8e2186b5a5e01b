/* Damages the objects of any kind of repository, and puts them back. Failures end the test. */
#ifndef HOLDFAST_TESTS_ARCHIVE_HARM_H
#define HOLDFAST_TESTS_ARCHIVE_HARM_H

#include "tests/lib/archive/archive_fixture.h"

enum harm_kind {
    HARM_REMOVAL,
    HARM_HEADER,     /* A bit near the beginning flips. */
    HARM_CONTENT,    /* One near the end does. */
    HARM_TRUNCATION, /* To half of its size. */
    HARM_VERSION,    /* It gets a valid header with an unknown codec. Not for manifests. */
};

void archive_harm(struct repository *repository, const char *name, enum harm_kind kind);

/* Create @objects; or make them all that the repository has. */
void archive_harm_add(struct repository *repository, const struct archive_fixture_object *objects,
                      size_t n);
void archive_harm_reset(struct repository *repository, const struct archive_fixture_object *objects,
                        size_t n);

#endif
