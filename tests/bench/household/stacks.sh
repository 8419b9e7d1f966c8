#!/bin/sh
# Manages the stacks of the household, whose files are in the current folder.
# Usage: stacks.sh create|up|down|prepare-standby
# DOCKER_HOST and NODE_DATA name the engine and the node of one computer, REGISTRY is the address of
# the images, and COVEY_COMPOSE is the program of Compose.
set -eu
source=$(dirname "$(realpath "$0")")
home_apps=$source/../../cluster/home_apps

# The standard output belongs to the figures.
exec >&2
# The user's settings could pass a proxy to the containers.
export DOCKER_CONFIG="$PWD/.docker"

create() {
    cp -r "$source"/stacks/* .
    sed -i "s|REGISTRY/|$REGISTRY/|" */compose.yaml

    install -D -m 644 "$home_apps/gitea/data/app.ini" gitea/data/app.ini
    install -D -m 644 "$home_apps/wordpress/data/wp-config.php" blog/html/wp-config.php
    install -m 644 "$home_apps/wordpress/data/wp-config.php" site
    install -d -o 1000 -g 1000 syncthing/data transmission/config \
        media media/downloads media/music media/pictures

    # The computers share one `/var/run`, so each one gets this link to its own engine instead.
    ln -s "${DOCKER_HOST#unix://}" docker.sock

    pull_images
    docker network create proxy > /dev/null
    docker network create db > /dev/null
}

prepare_standby() {
    pull_images

    # The standby's engine and its node each see an empty folder of their own in place of this one.
    socket=${DOCKER_HOST#unix://}
    node=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["pid"])' \
        < "$NODE_DATA/control.json")
    docker run --rm --volume "$PWD:/files" "$REGISTRY/apps:1" ln -s "$socket" /files/docker.sock
    ln -s "$socket" "/proc/$node/root$PWD/docker.sock"
}

# Unpacking the image takes minutes, which must not overlap with a measurement.
pull_images() {
    sed -n 's/^ *image: //p' */compose.yaml | sort -u | xargs -n 1 docker pull --quiet > /dev/null
}

# Runs a command of Compose for all stacks at once, because Covey also starts them at once.
compose_all() {
    printf '%s\n' */compose.yaml |
        xargs -P 0 -I FILE "$COVEY_COMPOSE" --progress quiet --file FILE "$@"
}

case $1 in
    create) create ;;
    up) compose_all up --detach ;;
    down) compose_all down ;;
    prepare-standby) prepare_standby ;;
    *) exit 2 ;;
esac
