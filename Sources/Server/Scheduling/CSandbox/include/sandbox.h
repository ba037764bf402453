// Confines the process of a strategy, or of helm or kustomize. Needs neither privileges nor namespaces. Each function
// returns -1 and sets errno if it fails.
#pragma once

#include <stdbool.h>
#include <stdint.h>

/// Creates a file in memory whose size no process can change. Returns its descriptor.
int sandbox_create_memory(int64_t bytes);

/// Closes all descriptors except the standard streams. Output is written line by line, since the process may be killed.
void sandbox_prepare_streams(void);

/// Limits private memory, turns off core dumps, and makes this process the first victim if the machine runs out of memory.
int sandbox_limit_resources(uint64_t memory_bytes);

/// Limits the CPU time of this process and of each that it starts, and the size of the files that they write.
int sandbox_limit_work(uint64_t cpu_seconds, uint64_t file_bytes);

/// Gives up all capabilities for good.
int sandbox_drop_privileges(void);

/// Starts a thread that ends this process when the other end of the socket is closed.
int sandbox_exit_on_hangup(int socket);

/// Returns the descriptor of an empty set of accessible paths. Fails if the kernel has no Landlock.
int sandbox_create_paths(void);

/// Adds a file, or a directory with all its contents.
int sandbox_add_path(int paths, const char *path, bool is_writable);

/// Adds a file or a directory whose programs may be read and run.
int sandbox_add_programs(int paths, const char *path);

/// Adds a directory and its subdirectories for listing, without their files.
int sandbox_add_names(int paths, const char *path);

/// Denies all other paths to the calling thread and to the threads that it starts.
int sandbox_restrict_paths(int paths);

/// What a process may do besides computing, starting threads, and using its open descriptors.
struct sandbox_calls {
    bool opens_files;
    bool changes_files;
    bool uses_sockets;
    bool runs_programs;
};

/// Makes all other system calls fail with EPERM, in all threads. A second call can only restrict further.
int sandbox_restrict_calls(struct sandbox_calls allowed);
