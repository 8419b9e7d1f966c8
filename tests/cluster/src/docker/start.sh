#!/bin/sh
# Runs an engine apart from the sockets and settings of the machine's own engines.
# Usage: start.sh docker|podman FOLDER SOCKET GROUP REGISTRY_HOST [HIDDEN_FOLDER]
set -eu
engine=$1 folder=$2 socket=$3 group=$4 registry=$5

for hidden in /run /dev/shm /etc/docker /opt /var/lib/containers ${6:-}; do
    [ ! -d "$hidden" ] || mount -t tmpfs tmpfs "$hidden"
done
rm -f "$socket"
ln -s "$socket" /run/docker.sock

# A power loss leaves no bridges and no rules of the engine.
for bridge in $(ip -brief link show type bridge | cut -d ' ' -f 1); do
    ip link delete "$bridge"
done
for table in nat filter; do
    iptables -t $table -F
    iptables -t $table -X
done

if [ "$engine" = docker ]; then
    exec tini -- dockerd --data-root "$folder/root" --host "unix://$socket" --group "$group" \
        --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "/${folder##*/}" \
        --insecure-registry "$registry/24"
fi

export CONTAINERS_CONF="$folder/containers.conf" CONTAINERS_REGISTRIES_CONF="$folder/registries.conf"
printf '[[registry]]\nlocation = "%s"\ninsecure = true\n' "$registry:5000" "$registry:5001" \
    > "$CONTAINERS_REGISTRIES_CONF"
(
    timeout 90 sh -c 'until [ -S "$0" ]; do sleep 0.1; done' "$socket"
    chgrp "$group" "$socket"
    chmod 660 "$socket"
) &
exec tini -- podman --root "$folder/root" --storage-driver overlay system service --time 0 "unix://$socket"
