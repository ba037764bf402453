/* SHA-256 of martlet_scheduler.h beside this file; a test checks that it is. */
#ifndef MARTLET_SCHEDULER_HASH_H
#define MARTLET_SCHEDULER_HASH_H

#define MARTLET_SCHEDULER_HEADER_SHA256 \
    "c4bafb398cf6cb0cddcebaaaa2a7a9c899b6c954a74c4bdad91a1d937d68ead0"

#endif
