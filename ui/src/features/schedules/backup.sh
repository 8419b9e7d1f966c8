# Adds an archive of the folder SOURCE to the folder DESTINATION, and deletes the oldest archives.
set -eu
KEEP=7

fail() {
  echo "$1" >&2
  exit 1
}

case $SOURCE in "~" | "~/"*) SOURCE="$HOME${SOURCE#?}" ;; esac
case $DESTINATION in "~" | "~/"*) DESTINATION="$HOME${DESTINATION#?}" ;; esac
case "$DESTINATION/" in "${SOURCE%/}"/*) fail "Save the backups outside of $SOURCE." ;; esac

# A backup to a disk that is not plugged in would fill the system's disk. Backups of such a disk
# would be empty, and push out the good ones.
for folder in "$SOURCE" "$DESTINATION"; do
  test -d "$folder" || fail "The folder $folder does not exist. Is its disk plugged in?"
done
test -n "$(ls -A "$SOURCE")" || fail "The folder $SOURCE is empty, or cannot be read."

# The number keeps apart the archives of other computers, schedules and folders.
name="$DESTINATION/$(basename "$SOURCE")"
series=$(echo "$(uname -n) $SCHEDULE $SOURCE" | cksum | cut -d ' ' -f 1)
part="$name-$series.part"
trap 'rm -f "$part"' EXIT
trap 'exit 1' HUP INT TERM
umask 077

status=0
tar -czf "$part" -C "$SOURCE" . || status=$?
# Only GNU tar has an exit code for files that changed while it read them. Such an archive may lack
# them, so it never replaces a complete one.
if [ "$status" = 1 ] && tar --version | grep -q GNU; then
  series="$series-changed"
  echo "Some files changed during the backup. The next one will have them."
elif [ "$status" != 0 ]; then
  fail "The backup failed. The older ones are untouched."
fi
tar -tzf "$part" >/dev/null || fail "The new backup cannot be read. The older ones are untouched."

file="$name-$(date +%Y-%m-%d-%H%M%S)-$series.tar.gz"
set -- "$name"-????-??-??-??????-"$series".tar.gz
for previous; do :; done
# A folder that shrank may have lost files by accident.
if [ -f "$previous" ] && [ $(($(wc -c <"$part") * 10)) -lt $(($(wc -c <"$previous") * 9)) ]; then
  kept="${previous%.tar.gz}-kept.tar.gz"
  mv "$previous" "$kept"
  echo "The folder has shrunk, so $kept stays until you delete it."
fi
sync "$part"
mv "$part" "$file"
sync "$DESTINATION"
echo "Saved $file"

while [ $# -ge $KEEP ]; do
  test "$1" = "$file" || rm -f "$1"
  shift
done
