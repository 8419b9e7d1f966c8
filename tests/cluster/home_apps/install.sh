#!/bin/sh
# Packs the apps of a home server into FOLDER/apps.tar, as the files of one image. The test uses Home
# Assistant, Gitea, WordPress and MariaDB; the area `household` of the benchmark uses all of them.
# Usage: install.sh FOLDER
# The programs come unchanged from PyPI, conda-forge and Debian. The archive has about 1.5 GB, and is
# kept until this script changes.
set -eu
script=$(realpath "$0") folder=$1

add_home_assistant() {
    # 2024.3 is the last version for the Python of Debian 12, which this computer may not have.
    micromamba create -q -y -p "$PWD/python" -c conda-forge python=3.11 pip
    pip="python/bin/python -m pip install --quiet --no-compile homeassistant==2024.3.3"
    $pip --no-deps --target constraints

    # Home Assistant would download these packages at its first start.
    $pip --target home-assistant --constraint constraints/homeassistant/package_constraints.txt \
        home-assistant-frontend SQLAlchemy fnv-hash-fast psutil-home-assistant Pillow janus \
        securetar 'josepy<2' 'pycares<4.9'

    # No client of the test loads these files, which are most of the size.
    rm -rf home-assistant/hass_frontend/frontend_*/* home-assistant/botocore/data/*/ \
        home-assistant/hass_frontend/static/translations/*
    find home-assistant/homeassistant/components -path '*/translations/*' ! -name en.json -delete
}

add_debian() {
    # Downloads need the settings of this computer, such as its proxy.
    apt-config dump | grep -E '^Acquire::(http|Check)' > apt.conf || true

    # In a mount namespace of its own, an interrupted run leaves no mounts behind.
    unshare --mount mmdebstrap --variant=essential --aptopt=apt.conf --dpkgopt=force-unsafe-io \
        --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
        --include=git,python3,tzdata,mariadb-server,apache2,libapache2-mod-php \
        --include=wordpress,wordpress-theme-twentytwentythree,curl,redis-server,prometheus \
        --include=mosquitto,syncthing,transmission-daemon,minidlna bookworm root

    # As in the official image, WordPress is a plain folder that the first start copies to a volume.
    chroot root cp -rL /usr/share/wordpress /usr/src
    chroot root cp -rL /var/lib/wordpress/wp-content/themes /usr/src/wordpress/wp-content
    rm -rf root/usr/share/wordpress root/usr/src/wordpress/.htaccess root/var/www/html/* \
        root/var/lib/mysql/* root/etc/apt
    ln -sf /dev/stdout root/var/log/apache2/access.log
    ln -sf /dev/stderr root/var/log/apache2/error.log
}

# These commands do what the official images do at their start.
add_start_commands() {
    add_command start-gitea <<'END'
[ -e /data/git ] || { mkdir /data/git; chown -R git: /data; }
export GITEA_WORK_DIR=/data HOME=/data/git USER=git
exec setpriv --reuid git --regid git --clear-groups gitea web --config /data/app.ini
END

    add_command start-wordpress <<'END'
cd /var/www/html
[ -e index.php ] || { cp -rn /usr/src/wordpress/. .; chown -R www-data: .; }
. /etc/apache2/envvars
mkdir -p $APACHE_RUN_DIR
rm -f $APACHE_PID_FILE
exec apache2 -DFOREGROUND
END

    add_command start-mariadb <<'END'
install -d -o mysql /run/mysqld
[ -e /var/lib/mysql/mysql ] || mariadb-install-db --user=mysql --skip-test-db
echo "CREATE DATABASE IF NOT EXISTS wp;
    GRANT ALL ON wp.* TO wp IDENTIFIED BY 'secret';" > /run/init.sql
exec mariadbd --user=mysql --bind-address=0.0.0.0 --skip-name-resolve --init-file=/run/init.sql
END
}

add_command() {
    { echo '#!/bin/sh -e'; cat; } > "root/usr/bin/$1"
    chmod 755 "root/usr/bin/$1"
}

if cmp -s "$script" "$folder/installed.sh"; then
    exit
fi
rm -rf "$folder/build" "$folder/installed.sh"
mkdir -p "$folder/build"
cd "$folder/build"

add_home_assistant
micromamba create -q -y -p "$PWD/conda" -c conda-forge --no-deps gitea=1.25 traefik=3.7
add_debian
add_start_commands

cp conda/bin/gitea conda/bin/traefik root/usr/bin
chroot root useradd --uid 1000 --home-dir /data/git git
mv home-assistant root/opt
# The import compiles the modules, which every new container would do otherwise.
chroot root env -i PYTHONPATH=/opt/home-assistant /usr/bin/python3 -c 'import homeassistant.bootstrap'

tar --numeric-owner -C root -cf ../apps.tar .
cd ..
rm -r build
cp "$script" installed.sh
