#!/bin/bash
# The optimised package for ARM64 under qemu, with the processor of a Raspberry Pi 4 (ARMv8.0) and
# the 16 KiB pages of a Raspberry Pi 5.
source "$(dirname "$0")/assertions.sh"
ip link set lo up

export QEMU_CPU=cortex-a72 QEMU_PAGESIZE=16384
emulate() { "$(dirname "$0")/../cluster/systems/arm64.sh" "$@"; }
program=$PWD/package/usr/bin/covey
covey() { emulate "$program" --data "$PWD/data" "$@"; }

step "the emulator has pages of 16 KiB"
echo 'int main(void) { return getpagesize() / 1024; }' |
  aarch64-linux-gnu-gcc -static -include unistd.h -x c -o page_kib -
exits 16 emulate ./page_kib

step "a node starts, runs a job and stops"
dpkg-deb --extract covey-headless_*_arm64.deb package
covey node &
eventually covey node show
version=$(covey version)
prints "$version" covey run -- "$program" version
covey node stop
wait $!
