/* Certificates as an operator gets them, in files. */
#ifndef HOLDFAST_TESTS_LIB_TEST_CERTIFICATE_H
#define HOLDFAST_TESTS_LIB_TEST_CERTIFICATE_H

#include <stdint.h>

/* Write one for the host or address @name, signed by itself, and its key: each file is replaced as
 * a whole. NULL: this file stays as it is. */
void test_certificate_write(const char *certificate_path, const char *key_path, const char *name,
                            int64_t end_s);

#endif
