/* SHA-256 of martlet_scheduler.h beside this file; a test checks that it is. */
#ifndef MARTLET_SCHEDULER_HASH_H
#define MARTLET_SCHEDULER_HASH_H

#define MARTLET_SCHEDULER_HEADER_SHA256 \
    "66724cfceb639fd69a3d404c9f8cec6a096568092d3c1c91a89097a694fe1d32"

#endif
