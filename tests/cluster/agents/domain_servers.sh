# `sh domain_servers.sh ADDRESS SECONDS SECRET` starts a DNS provider (BIND) and a certificate
# authority (pebble) at ADDRESS, with their files in the current folder. Certificates are valid for
# SECONDS. SECRET is the TSIG key `covey`, which may update the zone example.org.
set -eu
address=$1 lifetime=$2 secret=$3
PATH=$PATH:/usr/sbin

cat > example.org.zone <<END
\$TTL 1
@  SOA ns hostmaster 1 3600 600 86400 1
@  NS  ns
ns A   $address
END
cat > named.conf <<END
options {
  directory "$PWD";
  pid-file none;
  session-keyfile none;
  listen-on { $address; };
  listen-on-v6 { none; };
  dnssec-validation no;
  notify no;
};
controls { };
key covey { algorithm hmac-sha256; secret "$secret"; };
zone example.org { type primary; file "example.org.zone"; allow-update { key covey; }; };
// Names outside the zone fail at once, instead of after a search for the root servers.
zone . { type primary; file "root.zone"; };
END
cat > root.zone <<END
\$TTL 1
.               SOA ns.example.org. hostmaster.example.org. 1 3600 600 86400 1
.               NS  ns.example.org.
ns.example.org. A   $address
END
# Debian's AppArmor profile lets /usr/sbin/named read only the system's own zones.
cp "$(command -v named)" named
./named -g -4 -n 1 -c "$PWD/named.conf" > named.log 2>&1 &

# The certificate of the authority's API. Its root is not the root of the issued certificates.
new_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 "$@"
}
new_certificate -subj /CN=root -keyout api-root.key -out api-root.pem
new_certificate -subj /CN=pebble -keyout api.key -out api.pem -CA api-root.pem -CAkey api-root.key \
  -addext "subjectAltName=IP:$address" -addext basicConstraints=critical,CA:FALSE
cat > pebble.json <<END
{ "pebble": {
  "listenAddress": "$address:14000",
  "managementListenAddress": "$address:15000",
  "certificate": "api.pem",
  "privateKey": "api.key",
  "certificateValidityPeriod": $lifetime
} }
END
# By default, pebble sleeps, rejects nonces and skips challenges at random.
PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=0 PEBBLE_AUTHZREUSE=0 \
  pebble -config pebble.json -dnsserver "$address:53" > pebble.log 2>&1 &
echo $! > pebble.pid
