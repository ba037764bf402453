// For products without CCommit, such as the tests.
__attribute__((weak)) const char *martlet_commit(void) { return ""; }
