#!/bin/sh
# Packs Debian's PostgreSQL and busybox into the archive $1, as the files of an image.
# `/database` runs PostgreSQL as the user 999. `/www/cgi-bin/items?NAME` adds an item, if there is a
# name, and lists all items. `/www/cgi-bin/quit` ends the web server.
set -eu
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
chmod 755 "$root"
home=$(ls -d /usr/lib/postgresql/* | tail -n 1)
files="$home/bin/postgres $home/bin/initdb $home/bin/psql $home/lib/plpgsql.so $home/lib/dict_snowball.so"
libraries=$(ldd $files | grep -o '/[^ :]*' | sort -u)
cp -rL --parents $libraries "/usr/share/postgresql/${home##*/}" /usr/share/zoneinfo/UTC "$root"

cd "$root"
mkdir -p bin etc var/lib/db www/cgi-bin
cp /bin/busybox busybox
ln -s /busybox bin/sh
ln -s "$home/bin/psql" bin/psql
echo 'postgres:x:999:999::/var/lib/db:/bin/sh' > etc/passwd
chown 999:999 var/lib/db
chmod 700 var/lib/db

cat > database <<END
#!/bin/sh
set -e
if [ ! -e /var/lib/db/PG_VERSION ]; then
    $home/bin/initdb --no-locale --no-sync --auth trust -D /var/lib/db
    echo 'host all all all trust' >> /var/lib/db/pg_hba.conf
fi
exec $home/bin/postgres -D /var/lib/db -h '*' -k ''
END
cat > www/cgi-bin/items <<'END'
#!/bin/sh
sql() { /bin/psql -h db -U postgres -qAtc "$1" 2>&1; }
[ -z "$QUERY_STRING" ] || sql "insert into items values ('$QUERY_STRING') on conflict do nothing" >&2
items=$(sql "select 'items:' || coalesce(string_agg(name, ',' order by name), '') from items")
printf 'Content-Type: text/plain\n\n%s\n' "$items"
END
printf '#!/bin/sh\n/busybox killall busybox\n' > www/cgi-bin/quit
chmod 755 database www/cgi-bin/*
tar --numeric-owner -cf "$1" .
