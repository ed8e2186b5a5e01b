/* A test program that compares a file of the repository with what the code generates. */
#ifndef HOLDFAST_TESTS_GENERATED_FILE_H
#define HOLDFAST_TESTS_GENERATED_FILE_H

#include "base/core/buffer.h"

struct generated_file {
    const char *path;
    void (*write)(struct buffer *text);
    const char *advice; /* What to do if they differ. */
};

/* The body of main(). With --print, it prints the generated text instead. */
int generated_file_main(int argc, char **argv, struct generated_file file);

#endif
