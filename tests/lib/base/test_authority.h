/* The authority of a cluster that exists in one test. */
#ifndef HOLDFAST_TESTS_LIB_TEST_AUTHORITY_H
#define HOLDFAST_TESTS_LIB_TEST_AUTHORITY_H

#include "base/net/authority_file.h"

/* A new one, in a file that is gone already; ca.pem is appended to @ca. */
struct authority_file *test_authority_open(struct buffer *ca);

#endif
