#include "base/core/version.h"

/* Fallback without the commit id, so that test programs need no relinking after each commit. The
 * installed programs link the generated definition in libversion.a instead. */
const char version_with_commit[] = HOLDFAST_VERSION;
