#!/bin/bash
# The headless package and `covey autostart`, in a fresh Debian with systemd.
source "$(dirname "$0")/assertions.sh"

as_ann() { runuser --login ann --command "$*"; }
node_process() { systemctl show --value --property MainPID covey; }
helper_process() { systemctl show --value --property MainPID covey-address; }
is_helper_serving() { grep -q "^CapPrm:.0*3400$" "/proc/$(helper_process)/status"; }
has_kept_everything() {
  [ "$(node_id covey)" = "$(cat ~/id)" ] && prints milk covey exec notes -- sh -c "cat \$COVEY_DATA/list"
}
# Requests the panel under another port number, as a browser does through `ssh -L`.
get_panel() {
  { printf 'GET / HTTP/1.0\r\nHost: localhost:4712\r\n\r\n' >&3; cat <&3; } 3<>/dev/tcp/127.0.0.1/4702
}

first_boot() {
  step "the package starts a node, which runs programs without root"
  dpkg --install /packages/covey-headless_1_amd64.deb
  eventually covey autostart status
  node_id covey >~/id
  [ "$(stat -c %U "/proc/$(node_process)")" = covey ]
  prints "(covey)" covey run -- id
  covey start notes --keep-data -- sleep infinity
  covey exec notes -- sh -c "echo milk >\$COVEY_DATA/list"
  prints "200 OK" get_panel
  grep -q "^crate tokio " /usr/share/doc/covey-headless/THIRD-PARTY-NOTICES.txt
  test -s /usr/share/man/man1/covey-autostart-install.1.gz
  bash -c "source /usr/share/bash-completion/completions/covey; complete -p covey"

  step "the node loads no name service of the system"
  sed -i 's/^hosts:.*/hosts: myhostname files dns/' /etc/nsswitch.conf
  exits 1 covey join nowhere.invalid
  exits 1 grep libnss "/proc/$(node_process)/maps"

  step "other users get advice, and root starts no second node"
  useradd --create-home ann
  prints "with sudo" as_ann covey status
  prints "systemctl start covey" covey node
  prints "ordinary user" covey --profile other autostart install

  step "one command starts the address helper, with three capabilities"
  covey-address-helper allow 192.168.1.5 --user covey
  eventually is_helper_serving

  step "the helper raises an address from within its sandbox"
  ip link add lan up type veth peer name switch
  ip link set switch up
  ip address add 192.168.1.2/24 dev lan
  eventually covey address set 192.168.1.5
  eventually prints 192.168.1.5/32 ip address show lan

  step "an upgrade restarts the node, and so does a crash"
  local process helper
  helper=$(helper_process)
  process=$(node_process)
  dpkg --install /packages/covey-headless_2_amd64.deb
  eventually has_kept_everything
  [ "$(node_process)" != "$process" ]
  [ "$(helper_process)" != "$helper" ]
  eventually prints 192.168.1.5/32 ip address show lan
  kill -KILL "$(node_process)"
  eventually has_kept_everything

  step "a user installs a service from the archive"
  as_ann "mkdir '100% mine' && tar -xf /packages/covey-1-linux-x86_64.tar.gz -C '100% mine'"
  exits 5 as_ann covey --profile own autostart status
  prints "sudo loginctl enable-linger ann" as_ann "'100% mine/bin/covey' --profile own autostart install"
  loginctl enable-linger ann
}

second_boot() {
  step "both nodes start with the computer, before any login"
  local folder=/home/ann/.local/share/covey/own
  eventually has_kept_everything
  eventually is_helper_serving
  eventually covey --data $folder node show
  prints "starts with the computer" as_ann covey --profile own autostart status

  step "the user stops, starts and removes the service, and keeps the data"
  as_ann covey --profile own node stop
  exits 5 as_ann covey --profile own autostart status
  as_ann covey --profile own autostart start
  as_ann covey --profile own autostart uninstall
  exits 3 covey --data $folder status
  test ! -e /home/ann/.config/systemd/user/covey-own.service
  test -s $folder/covey.db

  step "a purge ends all processes, and a new installation finds the data"
  dpkg --purge covey-headless
  exits 1 grep -q "^Uid:.$(id -u covey)\b" <(cat /proc/[0-9]*/status 2>/dev/null || true)
  [ -z "$(find /etc /usr -iname '*covey*')" ]
  dpkg --install /packages/covey-headless_1_amd64.deb
  eventually has_kept_everything

  step "a stopped node is started by systemd"
  systemctl stop covey
  prints "sudo systemctl start covey" covey status
  prints "covey node" covey --data $folder status

  step "an upgrade leaves a disabled node off"
  systemctl disable --now covey
  dpkg --install /packages/covey-headless_2_amd64.deb
  exits 3 systemctl is-active covey
  exits 1 systemctl is-enabled covey
}

"$1"
