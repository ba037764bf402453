// The commit of this build. Executables link this file and no module depends on it, so a commit recompiles nothing else.
#include "commit.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

namespace {

constexpr int digitsMax = 64;

struct Commit {
    char text[digitsMax + 1];
};

// For a build in a checkout. SwiftPM caches what Package.swift computes, but notices a change of an embedded file.
// Each line is "OLD NEW AUTHOR ...".
constexpr unsigned char reflog[] = {
#ifdef MARTLET_REFLOG
#if __has_embed(MARTLET_REFLOG)
#embed MARTLET_REFLOG suffix(, )
#endif
#endif
    0};

// The compiler evaluates this, so the binary has only the result.
constexpr Commit checkedOut() {
    const long end = sizeof reflog - 1;
    long at = end > 0 ? end - 1 : 0;
    while (at > 0 && reflog[at - 1] != '\n') at--;
    while (at < end && reflog[at] != ' ') at++;
    Commit commit = {};
    for (int count = 0; count < digitsMax && ++at < end && reflog[at] != ' '; count++) commit.text[count] = reflog[at];
    return commit;
}

constexpr Commit head = checkedOut();

}  // namespace

extern "C" const char *martlet_commit(void) { return MARTLET_COMMIT[0] == '$' ? head.text : MARTLET_COMMIT; }
