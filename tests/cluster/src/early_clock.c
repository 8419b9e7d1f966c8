// Preloaded before libfaketime, so that no call of the clock reaches it while it starts.
//
// libfaketime allocates memory when it starts, and the allocator of a node then reads the clock.
// The version in Debian 13 answers that call by waiting for its own start, forever.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <time.h>

static int (*faked_clock)(clockid_t, struct timespec *);

// Preloaded libraries start in reverse order, so libfaketime is ready by now.
__attribute__((constructor)) static void find_faked_clock(void) {
    faked_clock = dlsym(RTLD_NEXT, "clock_gettime");
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (faked_clock) {
        return faked_clock(clock, time);
    }

    *time = (struct timespec){0};
    return 0;
}
