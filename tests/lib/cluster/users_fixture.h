/* A real cluster that lets an app's users in by their JSON Web Tokens, and nobody without a token.
 */
#ifndef HOLDFAST_TESTS_USERS_FIXTURE_H
#define HOLDFAST_TESTS_USERS_FIXTURE_H

#include "tests/lib/api/jwt_issuer.h"
#include "tests/lib/cluster/expect.h"

#define USERS_ISSUER "https://id.invalid"
#define USERS_RIGHTS "[\"own:default\",\"write:default/items/cart/{sub}/\"]"

/* The headers of an admin. */
#define USERS_SECRET "holdfast_0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define USERS_ADMIN  "Authorization: Bearer " USERS_SECRET "\r\n"

struct users_fixture {
    struct cluster cluster;
    struct jwt_issuer issuer;
    struct answer answer;
    char headers[1024]; /* The last users_headers(). */
    bool passed;
};

/* Names and ports, and an issuer with a key; nothing runs yet. */
struct users_fixture *users_open(void);
/* Start the nodes, let the users in, and close the cluster to others. */
void users_start(struct users_fixture *f);
void users_close(struct users_fixture *f);

/* The status of a node's answer to a GET, on a connection of its own. */
unsigned users_ask(struct users_fixture *f, unsigned node, const char *target, const char *headers);

/* The header with a token of @user that ends in so many seconds; valid until the next one. */
const char *users_headers(struct users_fixture *f, const char *user, int ends_in_s);

#endif
