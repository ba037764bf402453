/* The misbehaving strategy with its filter, for the configurations "filter" and "narrow". */
#define HAS_FILTER
#include "../CMisbehavingPlugin/misbehaving.c"
