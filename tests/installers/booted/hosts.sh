# A LAN of hosts that boot, with systemd-nspawn. Host N has the address 192.168.77.N.
# The script itself is the router, at 192.168.77.254: a device without Covey, which also serves the
# apt repository and the images. It needs network, mount and process namespaces of its own.
# shellcheck shell=bash

ROUTER=192.168.77.254
# Control groups outlive a process namespace, so each run has its own, and removes them.
CGROUP=covey-booted-$RANDOM$RANDOM

start_router() {
  ip link set lo up
  ip link add lan up type bridge mcast_snooping 0 forward_delay 0
  ip address add $ROUTER/24 dev lan

  # The hosts get cgroup v2, also where this computer uses v1.
  mount -t tmpfs tmpfs /run
  umount --lazy /sys/fs/cgroup
  mount -t cgroup2 none /sys/fs/cgroup
  trap clean_up EXIT

  python3 -m http.server --bind $ROUTER --directory repository 8000 >repository.log 2>&1 &
  echo "{version: 0.1, storage: {inmemory: {}}, http: {addr: '$ROUTER:5000'}}" >registry.yml
  docker-registry serve registry.yml >registry.log 2>&1 &
}

clean_up() {
  local code=$? disk
  if [ $code != 0 ]; then
    for disk in host?; do
      echo "--- $disk" >&2
      journalctl --quiet --root "$disk" --unit 'covey*' --lines 30 >&2 || true
    done
  fi

  # In a process namespace, -1 stands for all its other processes.
  disown -a
  [ $$ != 1 ] || kill -KILL -1 2>/dev/null || true
  sleep 1
  find "/sys/fs/cgroup/$CGROUP" -depth -type d -delete 2>/dev/null || true
}

# new_host N SYSTEM: gives the host a fresh disk.
new_host() {
  local disk=host$1 system=$SYSTEMS/$2
  rm -rf "$disk"
  mkdir "$disk"
  # dpkg replaces files by renaming, so the hosts can share /usr through hard links.
  cp -al "$system/usr" "$disk"
  find "$system" -mindepth 1 -maxdepth 1 ! -name usr -exec cp -at "$disk" {} +

  echo "$disk" >"$disk/etc/hostname"
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$disk" >"$disk/etc/hosts"
  tr -d - </proc/sys/kernel/random/uuid >"$disk/etc/machine-id"
  printf '[Match]\nName=host0\n[Network]\nAddress=192.168.77.%s/24\nGateway=%s\n' "$1" $ROUTER \
    >"$disk/etc/systemd/network/10-lan.network"
}

power_on() {
  local group=/sys/fs/cgroup/$CGROUP/host$1
  find "$group" -depth -type d -delete 2>/dev/null || true
  mkdir -p "$group"
  # The kernel removes the cable of the previous boot some time after its end.
  ip link delete "vb-host$1" 2>/dev/null || true

  (
    echo $BASHPID >"$group/cgroup.procs"
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 SYSTEMD_NSPAWN_API_VFS_WRITABLE=network \
      exec systemd-nspawn --boot --directory "host$1" --machine "host$1" --network-bridge lan \
      --register=no --keep-unit --resolv-conf=off --timezone=off --link-journal=no \
      --system-call-filter='@keyring bpf' --console=read-only
  ) >>"host$1.log" 2>&1 </dev/null &
  echo $! >"host$1.pid"
  eventually as_root "$1" systemctl is-active multi-user.target
}

power_off() {
  as_root "$1" systemctl poweroff || true
  wait "$(cat "host$1.pid")" || true
}

# as_root N COMMAND…
as_root() {
  timeout 10m nsenter --all --target "$(pgrep --parent "$(cat "host$1.pid")")" \
    env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin "${@:2}"
}

# as_ann N LINE: runs a line of ann's shell.
as_ann() { as_root "$1" runuser --login ann --command "$2"; }

# apt_get N ARGUMENT…
apt_get() { as_ann "$1" "sudo DEBIAN_FRONTEND=noninteractive apt-get -qq ${*:2}" </dev/null; }

# quietly COMMAND…: shows the output only after a failure.
quietly() { "$@" >output.log 2>&1 || { cat output.log >&2; return 1; }; }

# invite N: sets the host up, and prints the link that it offers.
invite() {
  quietly as_ann "$1" "sudo covey setup --yes --with management --invite" && grep ^covey: output.log
}

# covey N ARGUMENT…
covey() { as_root "$1" covey "${@:2}" </dev/null; }

# push_image N: builds a web server whose page /cgi-bin/note?TEXT appends to the file /notes.
push_image() {
  local applet
  rm -rf image
  install -D /bin/busybox image/bin/busybox
  for applet in sh httpd sleep; do ln -s busybox image/bin/$applet; done
  install -D /dev/stdin image/www/cgi-bin/note <<'END'
#!/bin/sh
[ -z "$QUERY_STRING" ] || echo "$QUERY_STRING" >>/data/notes
printf 'Content-Type: text/plain\n\n'
exec /bin/busybox cat /data/notes
END
  echo ok >image/www/index.html

  tar -C image -c . | as_root "$1" docker import - $ROUTER:5000/notes:1 >/dev/null
  as_root "$1" docker push --quiet $ROUTER:5000/notes:1 >/dev/null
}

# compose_stack N NAME PORT: ann runs that server with Compose, in her private home folder. Like a
# database, it needs some seconds to write its state when it stops.
compose_stack() {
  as_ann "$1" "chmod 700 . && mkdir -p $2/data && cd $2 && echo years >data/notes &&
    cat >compose.yaml && docker compose --progress quiet up --detach" <<END
services:
  web:
    image: $ROUTER:5000/notes:1
    restart: unless-stopped
    ports: ["$3:80"]
    volumes: ["./data:/data"]
    command: [sh, -c, 'trap "trap : TERM; sleep 3; echo saved >>/data/notes; exit" TERM; httpd -f -h /www & wait']
END
}

# visit N [TEXT] [PORT]: prints the notes at 192.168.77.N, after it has added TEXT to them.
visit() {
  curl --fail --silent --show-error --max-time 10 --noproxy '*' \
    "http://192.168.77.$1:${3:-8080}/cgi-bin/note?${2:-}"
}
