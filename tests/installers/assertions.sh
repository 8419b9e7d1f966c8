# Assertions for the scripts of this folder, which end at the first failed command.
# shellcheck shell=bash
set -Eeuo pipefail
trap 'echo "${BASH_SOURCE[0]}:$LINENO: failed: $BASH_COMMAND" >&2' ERR

step() { echo "  - $*"; }

# prints TEXT COMMAND…: the output contains TEXT, whatever the exit code.
prints() {
  local output
  output=$("${@:2}" 2>&1 || true)
  [[ $output == *"$1"* ]] || { echo "no '$1' from ${*:2}: $output" >&2; return 1; }
}

# exits CODE COMMAND…
exits() {
  local code=0
  "${@:2}" >/dev/null 2>&1 || code=$?
  [ "$code" = "$1" ] || { echo "exit code $code, not $1, from ${*:2}" >&2; return 1; }
}

# eventually COMMAND…: succeeds within two minutes.
eventually() {
  local deadline=$((SECONDS + 120))
  while ((SECONDS < deadline)); do
    if "$@" >/dev/null 2>&1; then return 0; fi
    sleep 1
  done
  "$@"
}

# node_id COVEY…: prints the id of the running node.
node_id() { "$@" node show --json | grep '^  "id"'; }
