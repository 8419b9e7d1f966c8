#!/bin/bash
# The life of Covey on two servers with a firewall, judged from a device without Covey.
#
# The current folder has an apt repository with these versions of covey-headless:
#   1  this build
#   2  a program that cannot run
#   3  the next version, which migrates the data folder and then fails before it is ready
#   4  the next version
source "$(dirname "$0")/../assertions.sh"
source "$(dirname "$0")/hosts.sh"

FLOATING=250
POOL=http://$ROUTER:8000/pool

installed_version() { as_root "$1" dpkg-query --show --showformat '${Status} ${Version}' covey-headless; }
node_process() { as_root "$1" systemctl show --value --property MainPID "${2:-covey}"; }
containers() { as_root "$1" docker ps --format '{{.ID}} {{.Ports}}' | sed -n 's/ .*8080.*//p'; }
runs_on() { [ -n "$(containers "$1")" ] && [ -z "$(containers $((3 - $1)))" ]; }
has_copy() { covey 1 show wiki | grep -q 'copied to host'; }
is_online() { [ "$(covey "$1" status --json | grep '"nodes_alive"' | tr -dc 0-9)" = "$2" ]; }

install_and_pair() {
  step "three commands on each computer install and pair Covey"
  local host link
  for host in 1 2; do
    as_ann $host "curl --fail --silent --remote-name $POOL/covey-headless_1_amd64.deb"
    prints "sudo covey setup" apt_get $host install ./covey-headless_1_amd64.deb
  done

  # Without consent, the command only shows its steps.
  prints "group docker" as_ann 1 "sudo covey setup" </dev/null
  exits 1 as_root 1 sh -c 'id covey | grep docker'

  link=$(invite 1)
  quietly as_ann 2 "echo '$link' | sudo covey setup --yes --join"
  eventually is_online 1 2
  prints "nothing to do" as_ann 1 "sudo covey setup"
  prints "admins can manage" covey 1 node manage
  # Management was not named on the second host.
  prints "Let admins manage" as_ann 2 "sudo covey setup" </dev/null
}

adopt() {
  step "a stack is adopted, and gets a floating IP without a further helper command"
  quietly covey 1 adopt wiki --yes
  quietly covey 1 address set 192.168.77.$FLOATING
  eventually prints years visit $FLOATING

  step "a second setup opens the stack's port, at which the standby forwards"
  local host
  for host in 1 2; do
    eventually prints "port 8080" as_ann $host "sudo covey setup" </dev/null
    quietly as_ann $host "sudo covey setup --yes"
  done
  eventually prints years visit 2
  eventually has_copy
}

shut_down_and_reboot() {
  step "after a shutdown, the other computer continues with the last write"
  visit $FLOATING before-shutdown >/dev/null
  power_off 1
  eventually prints $'before-shutdown\nsaved' visit $FLOATING

  step "after a reboot of both, the stack answers at the floating IP"
  visit $FLOATING while-alone >/dev/null
  power_on 1
  eventually is_online 1 2
  eventually has_copy
  power_off 2
  eventually prints $'while-alone\nsaved' visit $FLOATING
  power_on 2
  eventually is_online 2 2
  eventually runs_on 1
  eventually has_copy
}

upgrade() {
  local container process visitor
  container=$(containers 1)
  process=$(node_process 1)
  quietly covey 1 coordination variable set colour '"green"'
  (while visit 1 >/dev/null; do sleep 0.5; done) &
  visitor=$!

  step "an upgrade to a program that cannot run fails, and stops nothing"
  quietly apt_get 1 update
  exits 100 apt_get 1 install covey-headless=2
  [ "$(installed_version 1)" = "install ok installed 1" ]
  [ "$(node_process 1)" = "$process" ]

  step "an upgrade that fails after its migration brings the previous version back"
  prints "previous version of Covey runs again" apt_get 1 install covey-headless=3
  prints "migrating" as_root 1 journalctl --unit covey
  [ "$(installed_version 1)" = "install ok installed 1" ]
  [ -z "$(as_root 1 dpkg --verify covey-headless)" ]
  eventually prints green covey 1 coordination variable get colour

  step "both computers upgrade to the next version from the repository"
  local host before
  before=$(covey 1 version)
  for host in 1 2; do
    quietly apt_get $host update
    quietly apt_get $host upgrade
    [ "$(installed_version $host)" = "install ok installed 4" ]
    [ "$(covey $host version)" != "$before" ]
    eventually is_online $host 2
  done
  eventually prints green covey 2 coordination variable get colour

  step "a downgrade that could not read the data folder is refused"
  prints "can't start with the data folder" apt_get 1 --allow-downgrades install covey-headless=1
  [ "$(installed_version 1)" = "install ok installed 4" ]

  step "the stack has answered every request meanwhile, from the same container"
  kill $visitor
  [ "$(containers 1)" = "$container" ]
  eventually prints while-alone visit $FLOATING
}

purge() {
  step "a purge fetches the newest data, and gives the stack back to Compose"
  eventually has_copy
  quietly covey 1 move wiki host2
  eventually runs_on 2
  eventually visit 2 elsewhere
  quietly apt_get 1 purge covey-headless
  quietly apt_get 2 purge covey-headless
  runs_on 1
  grep -q elsewhere host1/home/ann/wiki/data/notes

  step "the stack comes back after a reboot, and nothing of Covey is left but its data"
  power_off 1
  power_on 1
  eventually prints elsewhere visit 1
  local host
  for host in 1 2; do
    [ -z "$(find host$host/{etc,usr} -iname '*covey*')" ]
    exits 1 as_root $host sh -c 'ufw show added | grep Covey || id covey | grep docker'
    exits 1 as_root $host pgrep covey
    prints 22/tcp as_root $host ufw status
  done
}

use_archive() {
  step "the files of the archive get the same service, and the same safe upgrade"
  unpack() {
    dpkg-deb --fsys-tarfile "repository/pool/covey-headless_$1_amd64.deb" |
      tar -x -C host1/usr/local --strip-components=2 ./usr/bin
  }
  local process
  unpack 1
  quietly as_ann 1 "sudo covey setup --yes && covey adopt wiki --yes"
  prints docker.service as_root 1 systemctl show --property After covey@ann

  # The same program with an error in the unit stands for a version that doesn't start.
  process=$(node_process 1 covey@ann)
  unpack 4
  printf '[Service]\nExecStartPre=/bin/sh -c "/usr/local/libexec/covey/covey version | grep -x \\"%s\\""\n' \
    "$(as_root 1 /usr/local/libexec/covey/covey version)" |
    install -D -m 644 /dev/stdin host1/etc/systemd/system/covey@ann.service.d/fault.conf
  prints "previous version of Covey runs again" as_ann 1 "sudo covey setup --yes"
  rm -r host1/etc/systemd/system/covey@ann.service.d
  quietly as_ann 1 "sudo covey setup --yes --with management"
  prints "nothing to do" as_ann 1 "sudo covey setup"
  [ "$(node_process 1 covey@ann)" != "$process" ]
  prints elsewhere visit 1

  step "an undo gives the stack back, also while the service is stopped"
  as_root 1 systemctl stop covey@ann
  quietly as_ann 1 "sudo covey setup --undo --yes"
  prints unless-stopped as_root 1 sh -c 'docker inspect $(docker ps --quiet)'
  prints elsewhere visit 1
  [ -z "$(find host1/{etc,usr/local/libexec} -iname '*covey*')" ]
  prints docker as_root 1 id ann
}

start_router
new_host 1 stable
new_host 2 newest
for host in 1 2; do
  power_on $host
  as_root $host sh -c 'ufw allow 22/tcp && ufw --force enable' >/dev/null
done
prints io.containerd.snapshotter as_root 2 docker info
push_image 1
compose_stack 1 wiki 8080

install_and_pair
adopt
shut_down_and_reboot
upgrade
purge
use_archive
