// Planted bug: with this library preloaded, a node skips the syncs of its snapshots. These are in
// the content store, and in the journal of each agent.

#include <fnmatch.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

static int holds_snapshots(const char *path) {
    return fnmatch("*/data/content*", path, 0) == 0 || fnmatch("*/data/*/journal", path, 0) == 0;
}

static int sync_unless_snapshots(long call, int descriptor) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) > 0 && holds_snapshots(path)) {
        return 0;
    }
    return syscall(call, descriptor);
}

int fsync(int descriptor) { return sync_unless_snapshots(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return sync_unless_snapshots(SYS_fdatasync, descriptor); }
