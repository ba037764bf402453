// RE2's C++ interface in C. Patterns and texts are valid UTF-8.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

// Several threads may search with one at the same time.
typedef struct martlet_re2 martlet_re2;

typedef struct {
    // In the words of Go's regexp. NULL if the pattern is valid.
    const char *_Nullable reason;
    // The invalid part, which lives as long as the expression. NULL if it is the whole pattern.
    const uint8_t *_Nullable part;
    size_t part_count;
} martlet_re2_error;

typedef struct {
    bool is_found;
    size_t start, end;
} martlet_re2_match;

// `bytes_max` limits the program, and the states that searches cache.
martlet_re2 *_Nonnull martlet_re2_new(const uint8_t *_Nullable pattern, size_t count, int64_t bytes_max);
void martlet_re2_delete(martlet_re2 *_Nonnull expression);
martlet_re2_error martlet_re2_error_of(const martlet_re2 *_Nonnull expression);

// Searches from `start` to `end`. Assertions such as `$` see all `count` bytes. Without `locates`, the search ends at
// the first match, and the result has no positions.
martlet_re2_match martlet_re2_search(const martlet_re2 *_Nonnull expression, const uint8_t *_Nullable text,
                                     size_t count, size_t start, size_t end, bool is_anchored, bool locates);

#ifdef __cplusplus
}
#endif
