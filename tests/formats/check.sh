# Reads the data of `write.sh` through the command line. Each fixture keeps its own copy, which
# ends with the ids of its snapshots.

# Compares the value at a JSON pointer in the output of a command.
# Usage: expect POINTER VALUE ARGUMENT...
expect() {
    { covey --json "${@:3}" || true; } | python3 -c '
import json, sys
answer = value = json.load(sys.stdin)
for key in sys.argv[1].split("/")[1:]:
    value = value[int(key)] if isinstance(value, list) else value[key]
assert value == json.loads(sys.argv[2]), answer' "$1" "$2"
}

# Succeeds if the output of a command contains a text.
shows() { "${@:2}" | grep -F -- "$1"; }

# Repeats a command until it succeeds.
await() {
    local end=$((SECONDS + 90))
    while ((SECONDS < end)); do
        "$@" >/dev/null 2>&1 && return
        sleep 0.3
    done
    "$@"
}

# Checks a copy of the files of `notes` in the folder $1, whose list has the item $2.
check_notes() {
    [ "$(cat "$1/todo.txt")" = "$2" ]
    seq 12000 | cmp - "$1/numbers.txt"
    [ "$(readlink "$1/link")" = todo.txt ]
    [ -x "$1/script" ]
    [ -d "$1/empty" ]
}

# Checks what both the data folder and the backup contain.
check_configuration() {
    expect /value '"95"' setting get alerts.cpu
    expect /value '"96"' setting get alerts.memory
    expect /found/value '"calm"' coordination variable get mood
    expect /found/value '"9"' coordination counter get taps
    shows API_TOKEN covey secret ls

    # The early state is in the Raft snapshot, and the late state in the log after it.
    for part in early late; do
        expect /found/value '"night"' coordination variable get mode-$part
        expect /found/value '"3"' coordination counter get orders-$part
        expect /found/value '"blue"' coordination decision get colour-$part
        shows lab-$part covey name namespace list
        shows ann-$part covey model key ls
        shows rent-$part covey schedule ls
    done
}

# Compares the answer of an agent with a state, which may be waiting for the other computer.
# Usage: answers VALUE AGENT METHOD [PARAMETERS]
answers() {
    covey data accept-loss "$2" || true
    expect /value "$1" agent call "${@:2}" --timeout 3s
}

# Checks a node that has started with the data folder. May be repeated.
check_folder() {
    await answers 4 tally get
    await answers 3 stock add '{"item": "tea"}'
    await shows rice sh -c 'rm -rf pantry; covey data get pantry newest pantry; cat pantry/*'
    covey restart pantry --wait 0s
    await answers 5 pantry add '{"item": "rice"}'
    await expect /found/value '"yes"' coordination variable get joined
    check_configuration

    expect /nodes_known 2 status
    expect /role '"admin"' status
    expect /found/value '"here"' coordination variable get spot
    expect /events/0/payload/correlation '"order-7"' event query --kind shop.order.paid
    expect /faults '[]' event check
    shows former covey coordination archive "$(covey coordination archive | awk 'NR == 2 { print $1 }')"
    shows 'BEGIN CERTIFICATE' covey https export

    expect /value 2 task show 1
    expect /state '"queued"' task show 2
    expect /0/state '"settled"' session list
    expect /1/state '"settled"' session list
    expect /0/amount 10 ledger holds
    expect /1/amount 10 ledger holds
    expect /faults '[]' ledger audit
    for part in early late; do
        shows door-$part covey coordination
        shows chair-$part covey auction ls
        shows printed-$part covey job ls
    done

    covey data get notes "$bread_snapshot" earlier
    check_notes earlier bread
    # Only the journal lists this snapshot.
    covey data get notes "$tea_snapshot" later
    check_notes later tea
    covey data get wiki newest wiki
    shows welcome grep -rh . wiki
    shows row grep -rh . wiki
    shows opened covey logs notes
    shows localhost/sleep covey --json show wiki

    await expect /outcome/sale/price 7 auction show 3
}

# Restores the oldest snapshot of an agent, which then starts with its secret.
check_restore() {
    covey data restore notes "$milk_snapshot"
    await shows milk cat "$COVEY_HOME/data/notes/files/todo.txt"
    await shows 0123456789 cat "$COVEY_HOME/data/notes/files/token"
    check_notes "$COVEY_HOME/data/notes/files" milk
}

# Restores the backup in the working folder on an empty node with Docker.
check_backup() {
    covey backup restore --sheet sheet.txt --from "$PWD/backup" --into "$PWD/stacks" --yes
    covey data get notes newest notes
    check_notes notes bread
    shows welcome grep -rh . stacks
    covey data get wiki newest wiki
    shows row grep -rh . wiki

    covey backup start --yes
    check_configuration
    await expect /value 3 agent call stock add '{"item": "tea"}'
    await rm "$COVEY_HOME/data/notes/files/token"
    covey restart notes
    await shows 0123456789 cat "$COVEY_HOME/data/notes/files/token"
}
