#!/bin/sh
# Runs a program for ARM64 Linux. A node starts further such programs, so the kernel has to call qemu;
# the registration holds only in a user namespace, which needs Linux 6.7.
exec unshare --user --map-root-user --mount sh -ec '
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
    cat /usr/lib/binfmt.d/qemu-aarch64.conf > /proc/sys/fs/binfmt_misc/register
    exec "$@"' sh "$@"
