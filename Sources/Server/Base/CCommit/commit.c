// The commit of this build. Executables link this file and no module depends on it, so a commit recompiles nothing else.
#include "commit.h"

// A plain `swift build` in a checkout leaves the placeholder.
const char *martlet_commit(void) { return MARTLET_COMMIT[0] == '$' ? "" : MARTLET_COMMIT; }
