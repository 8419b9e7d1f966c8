#!/bin/sh
# Writes an image into the storage of the registry in the current folder.
# Usage: publish.sh LAYER NAME TAG CONFIG [FOREIGN_VERSION]
# LAYER is `busybox`, `dnsmasq`, `postgres`, or the path of an archive without its `.tar`.
# Layers are not compressed, which saves seconds in each test.
set -eu
layer=$1 repository=docker/registry/v2/repositories/$2 tag=$3 config=$4

add_busybox() {
    mkdir -p bin etc www/cgi-bin
    mkdir -m 1777 tmp
    cp /bin/busybox bin
    chroot . /bin/busybox --install -s /bin
    printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/tmp:/bin/sh\n' > etc/passwd
    printf 'root:x:0:\npostgres:x:999:\n' > etc/group

    cat > serve <<'END'
eval "$ON_START"
trap exit TERM
httpd -f -h /www &
wait
END
    cat > www/cgi-bin/index.cgi <<'END'
#!/bin/sh
printf 'Content-Type: text/plain\r\n\r\n%s' "$VERSION"
END
    cat > www/cgi-bin/rows <<'END'
#!/bin/sh
in_database() {
    psql -h db -qAtc "create table if not exists rows (n bigint);
        ${1:+insert into rows values ($1);} select n from rows" 2>/dev/null
}
in_file() {
    [ -z "$1" ] || { echo "$1" >> /data/rows && sync /data/rows; } || return
    [ ! -e /data/rows ] || cat /data/rows
}
if rows=$("in_$ROWS" "$QUERY_STRING"); then
    printf 'Content-Type: text/plain\r\n\r\n%s\nend' "$rows"
else
    printf 'Status: 503 Service Unavailable\r\n\r\n'
fi
END
    chmod 755 www/cgi-bin/*
}

add_dnsmasq() {
    add_busybox
    cp -L --parents /usr/sbin/dnsmasq $(ldd /usr/sbin/dnsmasq | grep -o '/[^ ]*') .
    echo 'nobody:x:65534:65534::/:/bin/false' >> etc/passwd
    mkdir -p var/run
}

add_postgres() {
    add_busybox
    home=$(ls -d /usr/lib/postgresql/* | tail -n 1)
    files="$home/lib/plpgsql.so $home/lib/dict_snowball.so"
    for program in postgres initdb psql pg_isready; do
        files="$files $home/bin/$program"
        ln -s "$home/bin/$program" bin
    done
    cp -rL --parents $(ldd $files | grep -o '/[^ :]*' | sort -u) /usr/share/zoneinfo/UTC .
    cp -r --parents "/usr/share/postgresql/${home##*/}" .
    rm -rf usr/share/postgresql/*/man
    install -d -o 999 -g 999 -m 700 var/lib/postgresql/data var/run/postgresql

    # Unlike the official image, it repairs no owners of existing data, so a test notices their loss.
    cat > database <<'END'
if [ "$(id -u)" = 0 ]; then
    eval "$ON_START"
    [ -s "$PGDATA/PG_VERSION" ] || chown 999:999 "$PGDATA"
    exec su -p postgres -c 'exec sh /database'
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
    initdb --auth trust --no-locale --no-sync --wal-segsize 1 || exit
    echo 'host all all all trust' >> "$PGDATA/pg_hba.conf"
fi
exec postgres -h '*' -c shared_buffers=8MB
END
}

link() {
    mkdir -p "$repository/$1"
    printf %s "sha256:$hash" > "$repository/$1/link"
}

# Stores a file as a blob, and sets `hash` and `descriptor`.
store() {
    hash=$(openssl dgst -sha256 -r "$1" | cut -c -64)
    descriptor="\"mediaType\": \"application/vnd.oci.image.$2\", \"digest\": \"sha256:$hash\", \"size\": $(stat -c %s "$1")"
    blob=docker/registry/v2/blobs/sha256/$(echo "$hash" | cut -c -2)/$hash
    mkdir -p "$blob"
    [ -e "$blob/data" ] || cp "$1" "$blob/data"
    link "_layers/sha256/$hash"
}

if [ ! -e "$layer.tar" ]; then
    mkdir -m 755 "$layer"
    (cd "$layer" && "add_$layer")
    tar --numeric-owner -C "$layer" -cf "$layer.tar" .
    rm -r "$layer"
fi
store "$layer.tar" layer.v1.tar
layers="[{$descriptor}]"

architecture=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
cat > config.json <<END
{"architecture": "$architecture", "os": "linux", "created": "2025-01-01T00:00:00Z",
 "config": $config, "history": [{"created": "2025-01-01T00:00:00Z"}],
 "rootfs": {"type": "layers", "diff_ids": ["sha256:$hash"]}}
END
store config.json config.v1+json

cat > manifest.json <<END
{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
 "config": {$descriptor}, "layers": $layers}
END
store manifest.json manifest.v1+json
link "_manifests/revisions/sha256/$hash"

# The image for the other platform is only listed, because no test pulls it.
if [ $# = 5 ]; then
    foreign=$(echo "$5" | openssl dgst -sha256 -r | cut -c -64)
    cat > index.json <<END
{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [
 {$descriptor, "platform": {"os": "linux", "architecture": "$architecture"}},
 {$(echo "$descriptor" | sed "s/$hash/$foreign/"), "platform": {"os": "linux", "architecture": "s390x"}}]}
END
    store index.json index.v1+json
    link "_manifests/revisions/sha256/$hash"
fi
link "_manifests/tags/$tag/current"
