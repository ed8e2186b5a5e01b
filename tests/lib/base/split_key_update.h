/* A TLS 1.3 client that sends a KeyUpdate in two records, which RFC 8446 allows (section 5.1) and
 * OpenSSL never does. OpenSSL makes the handshake; the records after it are encrypted here. */
#ifndef HOLDFAST_TESTS_LIB_SPLIT_KEY_UPDATE_H
#define HOLDFAST_TESTS_LIB_SPLIT_KEY_UPDATE_H

#include <openssl/ssl.h>

#include "base/core/buffer.h"

/* A client on @fd that accepts any certificate, before its handshake. One at a time. */
SSL *split_key_update_client(int fd);

/* After the handshake: append a record with @data to @wire, and the first of the two records. */
void split_key_update_begin(struct slice data, struct buffer *wire);

#endif
