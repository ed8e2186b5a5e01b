#include "base/core/version.h"

/* The installed programs link the generated definition in libversion.a instead. With this one, the
 * test programs need not be linked again after each commit. */
const char version_with_commit[] = HOLDFAST_VERSION;
