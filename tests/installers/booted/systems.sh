#!/bin/bash
# Downloads the systems that the booted hosts are copied from, into the current folder:
#   stable    Debian 13 with its Docker, Compose, ufw, and the sudo user ann
#   newest    the same with the Docker of Debian unstable, set up like a new installation of
#             Docker 29: the containerd image store, and no API below 1.44
#   desktop   `stable` with a virtual display, and the libraries of the app
# Run it in a mount namespace of its own, so that an interrupted run leaves no mounts behind.
source "$(dirname "$0")/../assertions.sh"

# inside SYSTEM SCRIPT
inside() {
  unshare --mount --pid --fork --mount-proc="$1/proc" \
    chroot "$1" env DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp sh -ec "$2" >>systems.log 2>&1 ||
    { tail systems.log >&2; return 1; }
}
install='apt-get -qy -o Dpkg::Options::=--force-unsafe-io --no-install-recommends install'

step "Debian 13"
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
debootstrap --variant=minbase trixie stable ${mirror:+"$mirror"} >>systems.log
cp /etc/hosts /etc/resolv.conf stable/etc
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin stable/usr/sbin/policy-rc.d
inside stable "apt-get update
  $install systemd-sysv dbus dbus-user-session libpam-systemd sudo ca-certificates curl iproute2 \
    procps nftables ufw docker.io docker-cli docker-compose
  useradd --create-home --shell /bin/bash --groups sudo,docker ann
  echo 'ann ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ann"
mkdir -p stable/etc/docker
echo '{"insecure-registries": ["192.168.77.0/24"]}' >stable/etc/docker/daemon.json

step "the newest Docker"
cp -a stable newest
sed 's/^deb /deb [check-valid-until=no] /; s/ trixie / sid /' stable/etc/apt/sources.list \
  >newest/etc/apt/sources.list.d/sid.list
echo 'APT::Default-Release "trixie";' >newest/etc/apt/apt.conf.d/release
inside newest "apt-get update
  $install $(echo {docker.io,docker-cli,docker-compose,containerd,runc,tini,tini-static}/sid)"
echo '{"insecure-registries": ["192.168.77.0/24"], "features": {"containerd-snapshotter": true}}' \
  >newest/etc/docker/daemon.json
printf '[Service]\nEnvironment=DOCKER_MIN_API_VERSION=1.44\n' |
  install -D -m 644 /dev/stdin newest/etc/systemd/system/docker.service.d/api.conf

step "a desktop"
cp -a stable desktop
inside desktop "$install xvfb xauth webkit2gtk-driver libglib2.0-bin fonts-dejavu-core"

# The hosts reach no mirror, so the only source of packages is Covey's repository.
for system in stable newest desktop; do
  inside $system "apt-get clean
    rm -rf /var/lib/apt/lists/* /etc/apt/sources.list /etc/apt/sources.list.d/* \
      /etc/apt/apt.conf.d/release /usr/sbin/policy-rc.d /var/lib/dbus/machine-id
    systemctl --quiet enable systemd-networkd
    systemctl --quiet mask apt-daily.timer apt-daily-upgrade.timer fstrim.timer systemd-binfmt"
done
