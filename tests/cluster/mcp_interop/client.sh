# Prints the tools of a server, and the results of the calls in the file `calls`.
#
#   bash client.sh URL AUTHORIZATION
#   bash client.sh PROGRAM ARGS…

set -eu
case $1 in
http*) server=(--transport http --server-url "$1" --header "Authorization: $2") ;;
*) server=(-e "COVEY_HOME=$COVEY_HOME" -e "XDG_RUNTIME_DIR=$XDG_RUNTIME_DIR" "$@") ;;
esac
inspect() { mcp-inspector --cli "${server[@]}" --method "$@"; }

inspect tools/list
while read -r name arguments; do
    inspect tools/call --tool-name "$name" --tool-args-json "$arguments" </dev/null
done <calls
