#!/bin/sh
# Installs the Debian packages in the arguments, as root, and leaves their services off.
#
# Debian starts a server when its package is installed, and again at every boot. The tests start
# their own instances, so neither is wanted. Services that were enabled before stay enabled.
set -eu
export DEBIAN_FRONTEND=noninteractive
policy=/usr/sbin/policy-rc.d

enabled_services() {
    find /etc/systemd/system/*.wants /etc/rc[2-5].d/S* -type l 2>/dev/null || true
}

finish() {
    [ "$has_own_policy" = no ] || rm -f "$policy"

    enabled_services | grep -vxF "$enabled_before" | while read -r link; do
        case $link in
            /etc/rc*) [ ! -L "$link" ] || update-rc.d "${link##*/S??}" disable ;;
            *) rm -f "$link" ;;
        esac
    done
}

enabled_before=$(enabled_services)
has_own_policy=no
trap finish EXIT
trap 'exit 1' HUP INT TERM

# The scripts of packages start no service while this program exits with 101: invoke-rc.d(8).
if [ ! -e "$policy" ]; then
    has_own_policy=yes
    printf '#!/bin/sh\nexit 101\n' > "$policy"
    chmod 755 "$policy"
fi

# The timeout waits for a concurrent installation. `--no-remove` protects installed packages that
# conflict with the new ones.
apt="apt-get -qq -o DPkg::Lock::Timeout=900"
$apt update
$apt install -y --no-install-recommends --no-remove "$@" > /dev/null
