/* For tests of pages: Chromium, which asks nobody but the servers of the test. Main thread only. */
#ifndef HOLDFAST_TESTS_LIB_BROWSER_H
#define HOLDFAST_TESTS_LIB_BROWSER_H

#include "tests/lib/base/process.h"

#define BROWSER "/usr/bin/chromium"

/* Open the page at @url, on 127.0.0.1. The browser's files and its log go into @directory. */
void browser_start(struct process *browser, const char *directory, const char *url);

#endif
