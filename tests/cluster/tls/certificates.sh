#!/bin/sh
# Creates a test authority, and four certificates for the server at the address $1.
set -eu
key="-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"

for authority in trusted other; do
    faketime '-9 days' openssl req -x509 $key -days 30 -subj "/CN=$authority" \
        -keyout "$authority.key" -out "$authority.pem"
done

# Arguments: name, authority, subject, days of validity since three days ago.
issue() {
    echo "subjectAltName=$3" >"$1.ext"
    openssl req $key -subj "/CN=$1" -keyout "$1.key" -out "$1.csr"
    faketime '-3 days' openssl x509 -req -in "$1.csr" -extfile "$1.ext" -days "$4" \
        -CA "$2.pem" -CAkey "$2.key" -out "$1.pem"
}

issue valid trusted "IP:$1" 9
issue unknown other "IP:$1" 9
issue misnamed trusted DNS:other.example 9
issue expired trusted "IP:$1" 1
