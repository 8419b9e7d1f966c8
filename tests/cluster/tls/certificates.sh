#!/bin/sh
# Creates a test authority, and four certificates for the server at the address $1.
set -eu
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"

# Arguments: number of days, and the command that runs that long ago. The program `faketime` fails
# if a killed process has left a semaphore for its process id, so this loads its library directly.
days_ago() {
    offset="-$1d"
    shift
    LD_PRELOAD='/usr/$LIB/faketime/libfaketimeMT.so.1' FAKETIME=$offset "$@"
}

for authority in trusted other; do
    days_ago 9 openssl req -x509 $key -days 30 -subj "/CN=$authority" \
        -keyout "$authority.key" -out "$authority.pem"
done

# Arguments: name, authority, subject, days of validity since three days ago.
issue() {
    echo "subjectAltName=$3" >"$1.ext"
    openssl req $key -subj "/CN=$1" -keyout "$1.key" -out "$1.csr"
    days_ago 3 openssl x509 -req -in "$1.csr" -extfile "$1.ext" -days "$4" \
        -CA "$2.pem" -CAkey "$2.key" -out "$1.pem"
}

issue valid trusted "IP:$1" 9
issue unknown other "IP:$1" 9
issue misnamed trusted DNS:other.example 9
issue expired trusted "IP:$1" 1
