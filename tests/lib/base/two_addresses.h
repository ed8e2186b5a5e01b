/* A host name with two addresses, the first of which is of a machine that hangs: it takes
 * connections and says nothing; and another name for which no name server answers, ever. A test
 * that uses it has the resolver replaced for all names, which asks the real one for the others. */
#ifndef HOLDFAST_TESTS_TWO_ADDRESSES_H
#define HOLDFAST_TESTS_TWO_ADDRESSES_H

/* 127.0.0.2, which hangs, and 127.0.0.1. */
#define TWO_ADDRESSES "two.invalid"
#define NO_ANSWER     "silent.invalid"

/* Have the first one listen on the port; gives a descriptor for close(). */
int two_addresses_listen(unsigned port);

#endif
