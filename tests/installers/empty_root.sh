#!/bin/bash
# The static programs run in a root with no other file than those of the kernel.
source "$(dirname "$0")/assertions.sh"
ip link set lo up

covey() { chroot --userspec=1000:1000 empty /bin/covey --data /data "$@"; }

step "a node runs a job with nothing but its executable and its data folder"
install -d empty
install -d -o 1000 empty/data
tar -xf covey-1-linux-x86_64.tar.gz -C empty bin/covey
for device in null random urandom; do
  install -D /dev/null empty/dev/$device
  mount --bind /dev/$device empty/dev/$device
done
mount --mkdir -t proc proc empty/proc
covey node >empty.log 2>&1 &
eventually covey node show
prints "$(covey version)" covey run -- /bin/covey version
covey node stop
wait $!

step "the package for ARM64 has a static program for that processor"
[ "$(dpkg-deb --field covey-headless_1_arm64.deb Architecture)" = arm64 ]
dpkg-deb --extract covey-headless_1_arm64.deb arm64
tar -xOf covey-1-linux-aarch64.tar.gz bin/covey | cmp - arm64/usr/bin/covey
cp "$(command -v qemu-aarch64-static)" arm64/qemu
prints "$(covey version)" chroot arm64 /qemu /usr/bin/covey version
