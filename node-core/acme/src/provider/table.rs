//! The supported DNS providers.
//!
//! A provider is listed only if its client in `dns-update` leaves all other records alone. The
//! client for Namecheap rewrites the whole zone without its mail settings, and that for Hostinger
//! sends a request to overwrite, so both are left out.

use super::{DUCK_DNS, Field, Provider, RFC_2136};

const TOKEN: Field = secret("token", "API token");
const KEY: Field = secret("key", "API key");
const SECRET: Field = secret("secret", "API secret");
const USER: Field = option("user", "User name");
const PASSWORD: Field = secret("password", "API password");

/// Providers in the order of their names, followed by the user's own server.
pub const PROVIDERS: &[Provider] = &[
    row(
        "route53",
        "Amazon Route 53",
        &[option("key-id", "Access key ID"), secret("secret", "Secret access key")],
    ),
    row("bunny", "bunny.net", &[KEY]),
    row("cloudflare", "Cloudflare", &[secret("token", "API token (Edit zone DNS)")]),
    row("cloudns", "ClouDNS", &[option("auth-id", "API user ID"), PASSWORD]),
    row("desec", "deSEC", &[TOKEN]),
    row("digitalocean", "DigitalOcean", &[TOKEN]),
    row("dnsimple", "DNSimple", &[option("account", "Account ID"), TOKEN]),
    row("dreamhost", "DreamHost", &[KEY]),
    row(DUCK_DNS, "Duck DNS", &[TOKEN]),
    row("dynu", "Dynu", &[KEY]),
    row("gandi", "Gandi", &[secret("token", "Personal access token")]),
    row("godaddy", "GoDaddy", &[KEY, SECRET]),
    row("hetzner", "Hetzner", &[TOKEN]),
    row("infomaniak", "Infomaniak", &[TOKEN]),
    row("inwx", "INWX", &[USER, secret("password", "Password (without two-factor login)")]),
    row("ionos", "IONOS", &[secret("key", "API key (PREFIX.SECRET)")]),
    row("linode", "Linode", &[TOKEN]),
    row("namecom", "Name.com", &[USER, TOKEN]),
    row("namesilo", "NameSilo", &[KEY]),
    row("netcup", "netcup", &[option("customer", "Customer number"), KEY, PASSWORD]),
    row(
        "ovh",
        "OVHcloud",
        &[
            Field { default: Some("ovh-eu"), ..option("endpoint", "Endpoint") },
            secret("key", "Application key"),
            secret("secret", "Application secret"),
            secret("consumer-key", "Consumer key"),
        ],
    ),
    row("porkbun", "Porkbun", &[KEY, SECRET]),
    row("spaceship", "Spaceship", &[KEY, SECRET]),
    row("vultr", "Vultr", &[KEY]),
    row(
        RFC_2136,
        "Own DNS server (RFC 2136)",
        &[
            option("server", "Server (IP or IP:PORT)"),
            option("key-name", "TSIG key name"),
            Field { default: Some("hmac-sha256"), ..option("algorithm", "TSIG algorithm") },
            secret("secret", "TSIG secret"),
        ],
    ),
];

const fn row(id: &'static str, name: &'static str, fields: &'static [Field]) -> Provider {
    Provider { id, name, fields }
}

const fn option(key: &'static str, label: &'static str) -> Field {
    Field { key, label, is_secret: false, default: None }
}

const fn secret(key: &'static str, label: &'static str) -> Field {
    Field { key, label, is_secret: true, default: None }
}
