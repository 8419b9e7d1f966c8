#!/bin/sh
# Installs the Debian packages in the arguments, as root, and leaves their services off.
# Of an argument `a|b`, the first package that exists is installed. Unknown packages are left out.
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

# The timeout waits for a concurrent installation.
apt() {
    apt-get -qq -o DPkg::Lock::Timeout=900 "$@" > /dev/null
}

known_packages() {
    apt-cache pkgnames
}

install_available() {
    # One unreachable source fails the update, although the others work.
    apt update || true
    known=$(known_packages)

    available=
    for alternatives in "$@"; do
        for package in $(echo "$alternatives" | tr '|' ' '); do
            if echo "$known" | grep -cxF "$package" > /dev/null; then
                available="$available $package"
                continue 2
            fi
        done
        echo "This distribution has no package $alternatives." >&2
    done

    # `--no-remove` protects installed packages that conflict with the new ones.
    install="install -y --no-install-recommends --no-remove"
    apt $install $available && return

    # A single package that cannot be installed fails the whole call.
    for package in $available; do
        apt $install "$package" || echo "The package $package could not be installed." >&2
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

install_available "$@"
