// Restricts paths with the first version of Landlock. The rights of later versions are covered by calls.c.
#include "sandbox.h"

#include <fcntl.h>
#include <linux/landlock.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int sandbox_create_paths(void) {
    struct landlock_ruleset_attr all = {.handled_access_fs = (LANDLOCK_ACCESS_FS_MAKE_SYM << 1) - 1};
    return (int)syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0);
}

static const uint64_t reading = LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_READ_DIR;
static const uint64_t writing = LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_MAKE_REG |
                                LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_MAKE_SOCK |
                                LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_REMOVE_DIR;
static const uint64_t of_files =
    LANDLOCK_ACCESS_FS_READ_FILE | LANDLOCK_ACCESS_FS_WRITE_FILE | LANDLOCK_ACCESS_FS_EXECUTE;

static int add(int paths, const char *path, uint64_t rights) {
    struct landlock_path_beneath_attr rule = {.parent_fd = open(path, O_PATH | O_CLOEXEC)};
    if (rule.parent_fd < 0) return -1;
    struct stat status;
    int result = fstat(rule.parent_fd, &status);
    if (result == 0) {
        rule.allowed_access = S_ISDIR(status.st_mode) ? rights : rights & of_files;
        result = (int)syscall(SYS_landlock_add_rule, paths, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    }
    close(rule.parent_fd);
    return result;
}

int sandbox_add_path(int paths, const char *path, bool is_writable) {
    return add(paths, path, is_writable ? reading | writing : reading);
}

int sandbox_add_programs(int paths, const char *path) { return add(paths, path, reading | LANDLOCK_ACCESS_FS_EXECUTE); }

int sandbox_add_names(int paths, const char *path) { return add(paths, path, LANDLOCK_ACCESS_FS_READ_DIR); }

int sandbox_restrict_paths(int paths) { return (int)syscall(SYS_landlock_restrict_self, paths, 0); }
