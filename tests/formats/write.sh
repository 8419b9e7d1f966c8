#!/bin/bash
# Writes the fixture of a version: a data folder and a backup with data of every kind.
# Usage, as root: tests/formats/write.sh [PROGRAM [NAME]]
# NAME is that of the fixture's folder, and by default the program's version.
# Needs Docker, Compose and a C compiler. The nodes and the engine get namespaces of their own.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
# The fixture contains this path. It is on a file system that only this script sees.
root=/tmp/covey-formats

if [ $$ != 1 ]; then
    program=$(realpath "${1:-$here/../../target/debug/covey}")
    version=${2:-$("$program" --version | cut -d ' ' -f 2)}
    if [ -n "$(git -C "$here" tag --list "v$version")" ]; then
        echo "$version is released, so its fixture is final: raise the version first" >&2
        exit 1
    fi

    mkdir -p $root
    trap 'rmdir $root; find /sys/fs/cgroup -depth -type d -path "*/covey-formats*" -delete' EXIT
    env -i PATH=/usr/sbin:/usr/bin:/usr/local/bin \
        unshare --net --mount --uts --pid --kill-child --mount-proc "$0" "$program" "$here/$version"
    exit
fi

program=$1 fixture=$2
hostname attic
ip link set lo up
for folder in $root /run /etc/docker /opt; do
    [ ! -d $folder ] || mount -t tmpfs -o mode=755 tmpfs $folder
done
cd $root
mkdir bin
cp "$program" bin/covey
export PATH=$root/bin:$PATH HOME=$root COVEY_HOME=$root/ben
trap '[ $? = 0 ] || tail -n 20 $root/ben.log' EXIT

ada() { COVEY_HOME=$root/ada covey "$@"; }

# Repeats a command until it succeeds.
await() {
    local end=$((SECONDS + 90))
    while ((SECONDS < end)); do
        "$@" >/dev/null 2>&1 && return
        sleep 0.3
    done
    "$@"
}

# Succeeds if the output of a command contains a text.
shows() { [[ $("${@:2}") == *"$1"* ]]; }

start_node() {
    mkdir -p -m 700 "$1"
    cat >"$1/covey.toml" <<SETTINGS
name = "$1"
listen = ["127.0.0.1"]
mdns = false
same_machine = false
portable = false
labels = { room = "attic" }
SETTINGS
    COVEY_HOME=$root/$1 covey node >>"$1.log" 2>&1 &
    COVEY_HOME=$root/$1 await covey nodes
}

cut_power() {
    pid=$(cut -d ' ' -f 1 "$1/lock")
    kill -KILL "$pid"
    wait "$pid" || true
}

newest_snapshot() { covey data ls notes | awk 'NR == 2 { print $1 }'; }

node_id() {
    { "$1" --json status || true; } | python3 -c 'import json, sys; print(json.load(sys.stdin)["node"])'
}

# Writes state of every kind to the Raft log, with $1 in its names.
fill_raft_log() {
    covey coordination variable set "mode-$1" night
    covey coordination counter add "orders-$1" 3
    covey coordination decision propose "colour-$1" blue
    covey coordination lock acquire "door-$1" --session "$1" --lease 12h
    covey name namespace set "lab-$1" consensus
    covey task submit --cap count add '{"by":2}' --wait
    covey task submit --cap absent read '{"page":7}'
    covey session start vote --about "deploy-$1" --with jury -o options=now,later --wait 30s
    covey ledger issue "owner/$ben_id" 50
    covey ledger hold "owner/$ada_id" 10 --for 30d
    covey auction create english "chair-$1" --for 30d
    covey run --on ben -- echo "printed-$1"
    covey schedule add "rent-$1" @yearly -- true
    covey model key add "ann-$1" --per-day 200000
}

set -x

# A stack under Compose, with a bind mount, a volume and a password.
dockerd --data-root $root/docker --storage-driver vfs --iptables=false \
    --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent /covey-formats >docker.log 2>&1 &
await docker ps
# The backup includes the image, so its program is tiny, and only sleeps.
mkdir -p image/db
echo row >image/db/table
cc -static -nostartfiles -s -x c -o image/sleep - <<'PROGRAM'
#include <sys/syscall.h>
#include <unistd.h>
void _start(void) { syscall(SYS_ppoll, 0L, 0L, 0L, 0L, 0L); }
PROGRAM
tar -C image -c . | docker import - localhost/sleep:1
mkdir -p wiki/pages
echo welcome >wiki/pages/index.txt
cat >wiki/compose.yaml <<'COMPOSE'
services:
  web:
    image: localhost/sleep:1
    command: [/sleep]
    stop_grace_period: 1s
    environment:
      DB_PASSWORD: correct-horse
    ports: ["5300:53/udp"]
    volumes: ["./pages:/pages", "db:/db"]
volumes:
  db:
COMPOSE
compose=(docker compose)
docker compose version || compose=(docker-compose)
"${compose[@]}" --file wiki/compose.yaml up --detach

# `ben` joins the cluster of `ada`, and so archives the counter of its own cluster.
start_node ada
start_node ben
await covey coordination counter add former 1
link=$(ada node invite --role admin | grep -o 'covey://[^ '\'']*' | head -n 1)
covey join "$link"
await covey coordination variable set joined yes
ben_id=$(node_id covey) ada_id=$(node_id ada)

# Shared values, events, and variables outside the Raft log.
covey secret set API_TOKEN <<<0123456789
covey https on
covey coordination variable set mood calm --scope global
covey coordination variable set spot here --scope local
covey coordination counter add taps 4 --scope global
ada coordination counter add taps 5 --scope global
await shows 9 covey coordination counter get taps
covey event append shop.order.paid '{"total":12}' --correlation order-7

# Agents with state, and with files of every kind in several snapshots.
here_only=(--on ben --class any-partition)
covey start tally "${here_only[@]}" --builtin counter --cap count --keep-state
covey start jury "${here_only[@]}" --builtin delegate
cat >shelf.py <<'PROGRAM'
from dataclasses import dataclass, field
import covey

@dataclass
class Shelf:
    items: dict[str, int] = field(default_factory=dict)

agent = covey.Agent()
state = agent.state(Shelf)

@agent.method
def add(item: str, count: int = 0) -> int:
    with state as shelf:
        shelf.items[item] = shelf.items.get(item, 0) + count
        return shelf.items[item]

agent.run()
PROGRAM
covey start stock --on ben --messages --keep-state -- python3 shelf.py
covey agent call stock add '{"item": "tea", "count": 3}'
covey start pantry "${here_only[@]}" --messages --keep-state -- python3 shelf.py
covey agent call pantry add '{"item": "rice", "count": 5}'
covey stop pantry
mkdir -p notes/empty
echo milk >notes/todo.txt
seq 12000 >notes/numbers.txt
ln -s todo.txt notes/link
install -m 750 /dev/null notes/script
covey start notes "${here_only[@]}" --keep-data --data-from notes --copy-every 1s --secret API_TOKEN \
    -- sh -c 'echo opened; echo "$API_TOKEN" >token; exec sleep 900'
milk=$(covey data ls notes | awk '/imported/ { print $1 }')
echo bread >notes/todo.txt
covey data put notes notes
bread=$(newest_snapshot)
covey adopt wiki --yes

# A forced recovery turns the Raft log into a snapshot, and a second log follows it.
covey setting set alerts.cpu=95
fill_raft_log early
cut_power ada
await covey coordination recover --yes
await covey setting set alerts.memory=96
fill_raft_log late

covey backup setup $root/backup --at "$(date -d '12 hours' +%H:%M)"
covey backup sheet >sheet.txt

# The record of a running stack is kept, as that of an earlier boot.
cp -a ben/running running
covey stop wiki

start_node ada
await ada coordination variable set returned yes

# The node loses power after a last snapshot, so its logs and journals need a replay.
echo tea >ben/data/notes/files/todo.txt
await shows tea sh -c 'rm -rf newest; covey data get notes newest newest; cat newest/todo.txt'
tea=$(newest_snapshot)
covey --json node store check >check.json
# The auction ends soon after the next start, at which the node reveals its sealed bid.
ada auction create first_price table --for 10s
covey auction seal 3 7
cut_power ben
sed -i 's/"boot":"[^"]*"/"boot":"earlier"/' running/*/record.json
cp -a running ben
rm -r ben/{lock,reserve,public,control.json,covey.db-shm}

rm -rf "$fixture"
mkdir "$fixture"
tar -C ben --sort=name --numeric-owner -c . | gzip -9n >"$fixture/folder.tar.gz"
tar --sort=name --numeric-owner -c backup sheet.txt | gzip -9n >"$fixture/backup.tar.gz"
python3 -c 'import json, sys, time
formats = json.load(sys.stdin)["formats"]
print(json.dumps({"clock": int(time.time()), "formats": formats}, indent=2))' \
    <check.json >"$fixture/fixture.json"
{
    cat "$here/check.sh"
    printf '\nmilk_snapshot=%s\nbread_snapshot=%s\ntea_snapshot=%s\n' "$milk" "$bread" "$tea"
} >"$fixture/check.sh"
chown -R --reference "$here" "$fixture"
