// The files of the console's page, which the compiler copies into the program.
#ifndef CONSOLE_PAGE_H
#define CONSOLE_PAGE_H

#include <stddef.h>

struct console_file {
    // Path below Sources/Tools/Console/Page.
    const char *name;
    const unsigned char *bytes;
    size_t size;
};

// Returns NULL behind the last file.
const struct console_file *console_file_at(size_t index);

#endif
