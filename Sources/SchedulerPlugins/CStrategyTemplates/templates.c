#include "strategy_templates.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char text_header[] = {
#embed "../CSchedulerABI/include/martlet_scheduler.h" suffix(, 0)
};
static const unsigned char text_c[] = {
#embed "../../../examples/strategies/example.c" suffix(, 0)
};
static const unsigned char text_rust[] = {
#embed "../../../examples/strategies/example.rs" suffix(, 0)
};
static const unsigned char text_gpu_sharing[] = {
#embed "../../../examples/strategies/gpu-sharing.c" suffix(, 0)
};
static const unsigned char text_usage[] = {
#embed "../../../examples/strategies/usage.c" suffix(, 0)
};
static const unsigned char text_limits[] = {
#embed "../../../examples/strategies/limits.c" suffix(, 0)
};
static const unsigned char text_makefile[] = {
#embed "../../../examples/strategies/Makefile" suffix(, 0)
};

const char *strategy_template(enum strategy_file file) {
    static const unsigned char *const texts[] = {text_header, text_c, text_rust, text_gpu_sharing, text_usage,
                                                 text_limits, text_makefile};
    return (const char *)texts[file];
}
