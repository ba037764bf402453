// The seccomp filter. It lists what is allowed, so the system calls of newer kernels are denied.
#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#define ON_X86(...) __VA_ARGS__
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#define ON_X86(...)
#else
#error "add this architecture's system calls"
#endif

enum { end = -1 };

static const int basic[] = {
    // Open descriptors
    SYS_read, SYS_write, SYS_readv, SYS_writev, SYS_pread64, SYS_lseek, SYS_close, SYS_dup, SYS_dup3, SYS_fstat,
    SYS_newfstatat, SYS_statx, SYS_pipe2, SYS_eventfd2, SYS_ppoll, SYS_pselect6, SYS_epoll_create1, SYS_epoll_ctl,
    SYS_epoll_pwait, ON_X86(SYS_dup2, SYS_poll, SYS_select, SYS_epoll_wait, )
    // Memory and threads
    SYS_brk, SYS_munmap, SYS_mremap, SYS_mprotect, SYS_madvise, SYS_futex, SYS_set_robust_list, SYS_rseq,
    SYS_sched_yield, SYS_sched_getaffinity, SYS_getcpu, SYS_exit, SYS_exit_group, SYS_seccomp,
    // Signals and time
    SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_sigaltstack, SYS_restart_syscall, SYS_clock_gettime,
    SYS_clock_getres, SYS_gettimeofday, SYS_nanosleep, SYS_clock_nanosleep, ON_X86(SYS_pause, SYS_time, )
    // Information
    SYS_getpid, SYS_getppid, SYS_gettid, SYS_getuid, SYS_geteuid, SYS_getgid, SYS_getegid, SYS_getrandom,
    SYS_getrusage, SYS_uname, SYS_sysinfo, end};

static const int reading[] = {
    SYS_getdents64, SYS_getcwd, SYS_readlinkat, SYS_faccessat, SYS_faccessat2,
    ON_X86(SYS_readlink, SYS_access, SYS_stat, SYS_lstat, ) end};

static const int writing[] = {
    SYS_pwrite64, SYS_ftruncate, SYS_fsync, SYS_fdatasync, SYS_flock, SYS_mkdirat, SYS_unlinkat, SYS_renameat,
    SYS_renameat2, ON_X86(SYS_creat, SYS_mkdir, SYS_rmdir, SYS_unlink, SYS_rename, ) end};

static const int networking[] = {
    SYS_socketpair, SYS_connect, SYS_bind, SYS_listen, SYS_accept, SYS_accept4, SYS_shutdown, SYS_sendto, SYS_sendmsg,
    SYS_sendmmsg, SYS_recvfrom, SYS_recvmsg, SYS_getsockopt, SYS_setsockopt, SYS_getsockname, SYS_getpeername, end};

static const int running[] = {
    SYS_execve, SYS_clone, SYS_wait4, SYS_waitid, SYS_set_tid_address, SYS_chdir, SYS_fchdir, SYS_umask, SYS_getpgid,
    SYS_getrlimit, SYS_setitimer, SYS_rt_sigsuspend, SYS_statfs, SYS_fstatfs,
    ON_X86(SYS_fork, SYS_vfork, SYS_arch_prctl, SYS_pipe, SYS_getpgrp, SYS_alarm, ) end};

/// helm and git set the modes of what they download. Landlock does not restrict these calls.
static const int downloading[] = {SYS_fchmod, SYS_fchmodat, ON_X86(SYS_chmod, ) end};

/// Between two rules, the accumulator holds the number of the call.
struct filter {
    unsigned short count;
    struct sock_filter code[BPF_MAXINSNS];
};

static void emit(struct filter *filter, uint16_t operation, uint32_t value) {
    filter->code[filter->count++] = (struct sock_filter)BPF_STMT(operation, value);
}

static void load(struct filter *filter, uint32_t offset) { emit(filter, BPF_LD | BPF_W | BPF_ABS, offset); }

static void skip(struct filter *filter, uint32_t value, uint8_t if_equal, uint8_t otherwise) {
    filter->code[filter->count++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ, value, if_equal, otherwise);
}

static void return_if(struct filter *filter, uint32_t value, uint32_t action) {
    skip(filter, value, 0, 1);
    emit(filter, BPF_RET, action);
}

static void allow(struct filter *filter, const int *calls) {
    for (; *calls != end; calls++) return_if(filter, *calls, SECCOMP_RET_ALLOW);
}

/// Allows a call if the masked bits of an argument's lower half have this value.
static void allow_bits(struct filter *filter, int call, int argument, uint32_t mask, uint32_t value) {
    skip(filter, call, 0, 5);
    load(filter, offsetof(struct seccomp_data, args) + argument * sizeof(uint64_t));
    emit(filter, BPF_ALU | BPF_AND, mask);
    return_if(filter, value, SECCOMP_RET_ALLOW);
    load(filter, offsetof(struct seccomp_data, nr));
}

static void allow_values(struct filter *filter, int call, int argument, const int *values) {
    for (; *values != end; values++) allow_bits(filter, call, argument, UINT32_MAX, *values);
}

/// Calls that could affect other processes with other arguments.
static void allow_on_itself(struct filter *filter) {
    allow_values(filter, SYS_kill, 0, (int[]){getpid(), end});
    allow_values(filter, SYS_tgkill, 0, (int[]){getpid(), end});
    allow_values(filter, SYS_prlimit64, 0, (int[]){0, end});
    allow_values(filter, SYS_prctl, 0, (int[]){PR_SET_NAME, PR_GET_NAME, end});
    allow_values(
        filter, SYS_fcntl, 1,
        (int[]){F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_GETLK, F_SETLK, F_SETLKW, end});
    allow_bits(filter, SYS_clone, 0, CLONE_THREAD, CLONE_THREAD);
    // A filter cannot read the flags of clone3. This error makes glibc use clone.
    return_if(filter, SYS_clone3, SECCOMP_RET_ERRNO | ENOSYS);
    // RLIMIT_DATA counts neither stacks nor anonymous shared memory.
    allow_bits(filter, SYS_mmap, 3, MAP_GROWSDOWN | MAP_SHARED, 0);
    allow_bits(filter, SYS_mmap, 3, MAP_GROWSDOWN | MAP_ANONYMOUS, 0);
}

static void allow_opening(struct filter *filter, int call, int flags_argument) {
    // O_TRUNC also works without write access, which is all that Landlock checks.
    allow_bits(filter, call, flags_argument, O_TRUNC, 0);
    allow_bits(filter, call, flags_argument, O_ACCMODE, O_WRONLY);
    allow_bits(filter, call, flags_argument, O_ACCMODE, O_RDWR);
}

int sandbox_restrict_calls(struct sandbox_calls allowed) {
    struct filter filter = {0};
    load(&filter, offsetof(struct seccomp_data, arch));
    skip(&filter, ARCHITECTURE, 1, 0);
    emit(&filter, BPF_RET, SECCOMP_RET_KILL_PROCESS);
    load(&filter, offsetof(struct seccomp_data, nr));
    allow(&filter, basic);
    allow_on_itself(&filter);
    if (allowed.opens_files) {
        allow(&filter, reading);
        allow_opening(&filter, SYS_openat, 2);
        ON_X86(allow_opening(&filter, SYS_open, 1);)
    }
    if (allowed.changes_files) allow(&filter, writing);
    if (allowed.uses_sockets) {
        allow(&filter, networking);
        allow_values(&filter, SYS_socket, 0, (int[]){AF_UNIX, AF_INET, AF_INET6, end});
        allow_values(&filter, SYS_fcntl, 1, (int[]){F_SETFL, end});
        allow_values(&filter, SYS_ioctl, 1, (int[]){FIONBIO, FIONREAD, end});
    }
    if (allowed.runs_programs) {
        allow(&filter, running);
        if (allowed.uses_sockets) allow(&filter, downloading);
        allow_values(&filter, SYS_fcntl, 1, (int[]){F_SETFL, end});
        // Go preempts its threads with this signal, which other programs ignore.
        allow_values(&filter, SYS_tgkill, 2, (int[]){SIGURG, end});
        // With this error, programs copy by reading and writing.
        return_if(&filter, SYS_copy_file_range, SECCOMP_RET_ERRNO | ENOSYS);
    }
    emit(&filter, BPF_RET, SECCOMP_RET_ERRNO | EPERM);
    struct sock_fprog program = {.len = filter.count, .filter = filter.code};
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program) == 0 ? 0 : -1;
}
