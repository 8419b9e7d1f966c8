#!/bin/sh
# Runs a command as the computer kitchen, on a private LAN with the network namespaces attic and
# laptop, and with an empty /srv. All processes and files of the sandbox end with the command.
# Usage: sandbox.sh COMMAND…
set -eu

if [ $$ != 1 ]; then
    folder=$(mktemp -d)
    trap 'rm -rf "$folder"; find /sys/fs/cgroup -depth -type d -path "*/covey-pictures*" -delete' EXIT
    trap 'exit 130' INT TERM
    unshare --net --mount --pid --kill-child --mount-proc sh "$0" "$folder" "$@"
    exit
fi

chmod 755 "$1"
mount --bind "$1" /srv
shift
# The DNS server of the picture `address` runs on attic.
echo nameserver 192.168.1.21 >/srv/resolv.conf
resolver=$(readlink -m /etc/resolv.conf)
for hidden in /run /etc/docker /mnt; do
    [ ! -d $hidden ] || mount -t tmpfs tmpfs $hidden
done
case $resolver in
    /run/*) install -D /srv/resolv.conf "$resolver" ;;
    *) mount --bind /srv/resolv.conf "$resolver" ;;
esac
mkdir /mnt/usb
mount -t tmpfs tmpfs /mnt/usb

ip netns add router
ip -n router link add switch up type bridge mcast_snooping 0
ip -n router address add 192.168.1.1/24 dev switch

ip netns attach kitchen $$
ip netns add attic
ip netns add laptop

host=20
for name in kitchen attic laptop; do
    ip -n router link add $name up master switch type veth peer name eth0 netns $name
    ip -n $name address add 192.168.1.$host/24 dev eth0
    ip -n $name link set lo up
    ip -n $name link set eth0 up
    ip -n $name route add default via 192.168.1.1
    host=$((host + 1))
done

unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
exec tini -- "$@"
