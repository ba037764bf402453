/* SHA-256 of martlet_scheduler.h beside this file; a test checks that it is. */
#ifndef MARTLET_SCHEDULER_HASH_H
#define MARTLET_SCHEDULER_HASH_H

#define MARTLET_SCHEDULER_HEADER_SHA256 \
    "b8ed12e559d21880e29bf3a06cddcb473ed503e2e752cfbfd437b30c595d2948"

#endif
