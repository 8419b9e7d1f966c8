// Planted bug: with this library preloaded, a node skips the syncs of its content store.

#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_outside_the_store(long call, int descriptor) {
    char link[32], path[4096] = "";
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    if (readlink(link, path, sizeof path - 1) > 0 && strstr(path, "/data/content")) {
        return 0;
    }
    return syscall(call, descriptor);
}

int fsync(int descriptor) { return sync_outside_the_store(SYS_fsync, descriptor); }
int fdatasync(int descriptor) { return sync_outside_the_store(SYS_fdatasync, descriptor); }
