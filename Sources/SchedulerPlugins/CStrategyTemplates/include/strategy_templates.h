// The files that `martlet scheduler new` writes, which the compiler copies into the program.
#ifndef STRATEGY_TEMPLATES_H
#define STRATEGY_TEMPLATES_H

enum strategy_file {
    strategy_header, strategy_c, strategy_rust, strategy_gpu_sharing, strategy_usage, strategy_limits, strategy_makefile
};

// Returns the NUL-terminated text of a file.
const char *strategy_template(enum strategy_file file);

#endif
