#!/bin/bash
# The desktop package opens from its menu entry, and manages two servers that have no screen.
source "$(dirname "$0")/../assertions.sh"
source "$(dirname "$0")/hosts.sh"

# install_from_repository N PACKAGE
install_from_repository() {
  as_ann "$1" "sudo curl --fail --silent --output /etc/apt/sources.list.d/covey.sources \
    http://$ROUTER:8000/covey.sources"
  quietly apt_get "$1" update
  quietly apt_get "$1" install "$2=1"
}
restart_policies() {
  as_root "$1" sh -c 'docker inspect --format {{.HostConfig.RestartPolicy.Name}} $(docker ps --quiet)'
}

start_router
new_host 1 stable
new_host 2 newest
new_host 3 desktop
for host in 1 2 3; do power_on $host; done
push_image 1
compose_stack 1 wiki 8080
compose_stack 2 photos 8081

step "two servers and a desktop install from the repository"
for host in 1 2; do
  as_root $host ufw --force enable >/dev/null
  install_from_repository $host covey-headless
done
install_from_repository 3 covey
exits 1 as_root 3 pgrep covey
link=$(invite 1)
quietly as_ann 2 "sudo covey setup --yes --with management --join '$link'"

step "the window opens from its menu entry, joins, and adopts a stack on each server"
# The driver gives up when the program that it has started exits.
install /dev/stdin host3/usr/local/bin/open-menu-entry <<'END'
#!/bin/sh
gio launch /usr/share/applications/Covey.desktop && exec sleep 1h
END
as_root 3 systemd-run --quiet --unit session --uid ann --working-directory /home/ann \
  --setenv TAURI_AUTOMATION=true --setenv TAURI_WEBVIEW_AUTOMATION=true \
  xvfb-run --server-args '-screen 0 1280x800x24' dbus-run-session -- \
  WebKitWebDriver --host=192.168.77.3 --port=4444
node "$(dirname "$0")/../../panel/support/installed.mjs" http://192.168.77.3:4444 \
  /usr/local/bin/open-menu-entry "$(covey 1 node invite --role admin 2>/dev/null)" wiki photos
for host in 1 2; do
  eventually prints years visit $host "" $((8079 + host))
  # Compose's container had a restart policy, and Covey's have none.
  [ "$(restart_policies $host | sort -u)" = no ]
done

step "the desktop's own Covey becomes a service, and stays in the cluster"
id=$(node_id as_root 3 runuser --user ann -- covey)
quietly as_ann 3 "sudo covey setup --yes"
prints "starts with the computer" as_ann 3 "covey autostart status"
[ "$(node_id as_root 3 runuser --user ann -- covey)" = "$id" ]

step "its package upgrades and removes that service too"
prints "restarting covey@ann.service" apt_get 3 reinstall covey
quietly apt_get 3 purge covey
[ -z "$(find host3/{etc,usr} -iname '*covey*')" ]
exits 1 as_root 3 pgrep covey
prints years visit 1
