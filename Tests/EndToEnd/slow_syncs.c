// A preloaded library: each sync takes 1.5 s while the file that SLOW_SYNCS names exists.
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static int slowly(long call, int file) {
    if (access(getenv("SLOW_SYNCS"), F_OK) == 0) usleep(1500000);
    return (int)syscall(call, file);
}

int fdatasync(int file) { return slowly(SYS_fdatasync, file); }
int fsync(int file) { return slowly(SYS_fsync, file); }
