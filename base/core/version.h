/* HOLDFAST_VERSION, such as "1.2.3", comes from the file VERSION. */
#ifndef HOLDFAST_BASE_VERSION_H
#define HOLDFAST_BASE_VERSION_H

/* The version and, if it is known, the commit: "1.2.3+0123abcd". At most 31 characters. */
extern const char version_with_commit[];

#endif
