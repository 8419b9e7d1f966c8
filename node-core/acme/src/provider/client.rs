//! Clients of the DNS providers, from `dns-update`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use dns_update::{
    DnsRecord,
    DnsRecordType::TXT,
    DnsUpdater, Error,
    providers::{rfc2136::DnsAddress, route53::Route53Config},
};

use super::{DUCK_DNS, RFC_2136, RecordChange, TxtRecord, Values, parse_server};
use crate::http::{REQUEST_TIMEOUT, install_crypto_provider};

/// Lifetime of the record in caches, in seconds. Several providers refuse less.
const TTL: u32 = 600;

/// Changes a record. The error may contain secrets.
pub(super) async fn apply(
    provider: &str,
    values: &Values,
    change: RecordChange,
    record: &TxtRecord<'_>,
) -> Result<(), String> {
    let client = build(provider, values).map_err(|error| error.to_string())?;
    let (name, zone) = (record.name.to_owned(), record.zone.to_owned());
    let records = vec![DnsRecord::TXT(record.value.to_owned())];

    // Duck DNS has one TXT value for each domain, which can only be replaced.
    let result = match (change, provider) {
        (RecordChange::Add, DUCK_DNS) => {
            Box::pin(client.set_rrset(name, TXT, TTL, records, zone)).await
        }
        (RecordChange::Remove, DUCK_DNS) => Ok(()),
        (RecordChange::Add, _) => {
            Box::pin(client.add_to_rrset(name, TXT, TTL, records, zone)).await
        }
        (RecordChange::Remove, _) => {
            Box::pin(client.remove_from_rrset(name, TXT, records, zone)).await
        }
    };
    result.map_err(|error| describe(&error))
}

/// Words an error for people. A DNS server refuses a wrong key with an empty signature (RFC 8945,
/// 5.3.2), which the client reports as a feature that it lacks.
fn describe(error: &Error) -> String {
    let text = error.to_string();
    if text.contains("truncated HMACs") {
        "the key's name, algorithm or secret is wrong".to_owned()
    } else {
        text
    }
}

pub(super) fn build(provider: &str, values: &Values) -> Result<DnsUpdater, Error> {
    install_crypto_provider();
    let invalid = |key: &str| Error::Parse(format!("invalid {key}"));
    let field = |key: &'static str| values.get(key).map(String::as_str).ok_or_else(|| invalid(key));
    let timeout = Some(REQUEST_TIMEOUT);

    match provider {
        "bunny" => DnsUpdater::new_bunny(field("key")?, timeout),
        "cloudflare" => DnsUpdater::new_cloudflare(field("token")?, timeout),
        "cloudns" => DnsUpdater::new_cloudns(
            Some(field("auth-id")?),
            None::<&str>,
            field("password")?,
            timeout,
        ),
        "desec" => DnsUpdater::new_desec(field("token")?, timeout),
        "digitalocean" => DnsUpdater::new_digitalocean(field("token")?, timeout),
        "dnsimple" => DnsUpdater::new_dnsimple(field("token")?, field("account")?, timeout),
        "dreamhost" => DnsUpdater::new_dreamhost(field("key")?, timeout),
        DUCK_DNS => DnsUpdater::new_duckdns(field("token")?, timeout),
        "dynu" => DnsUpdater::new_dynu(field("key")?, timeout),
        "gandi" => DnsUpdater::new_gandiv5(field("token")?, timeout),
        "godaddy" => DnsUpdater::new_godaddy(field("key")?, field("secret")?, timeout),
        "hetzner" => DnsUpdater::new_hetzner(field("token")?, timeout),
        "infomaniak" => DnsUpdater::new_infomaniak(field("token")?, timeout),
        "inwx" => DnsUpdater::new_inwx(field("user")?, field("password")?, false, timeout),
        "ionos" => DnsUpdater::new_ionos(field("key")?, timeout),
        "linode" => DnsUpdater::new_linode(field("token")?, timeout),
        "namecom" => DnsUpdater::new_namedotcom(field("user")?, field("token")?, timeout),
        "namesilo" => DnsUpdater::new_namesilo(field("key")?, timeout),
        "netcup" => {
            DnsUpdater::new_netcup(field("customer")?, field("key")?, field("password")?, timeout)
        }
        "ovh" => DnsUpdater::new_ovh(
            field("key")?,
            field("secret")?,
            field("consumer-key")?,
            field("endpoint")?.parse()?,
            timeout,
        ),
        "porkbun" => DnsUpdater::new_porkbun(field("key")?, field("secret")?, timeout),
        "route53" => DnsUpdater::new_route53(Route53Config {
            access_key_id: field("key-id")?.to_owned(),
            secret_access_key: field("secret")?.to_owned(),
            session_token: None,
            region: None,
            hosted_zone_id: None,
            private_zone_only: None,
            endpoint: None,
        }),
        "spaceship" => DnsUpdater::new_spaceship(field("key")?, field("secret")?, timeout),
        "vultr" => DnsUpdater::new_vultr(field("key")?, timeout),
        RFC_2136 => DnsUpdater::new_rfc2136_tsig(
            DnsAddress::Tcp(parse_server(field("server")?).ok_or_else(|| invalid("server"))?),
            field("key-name")?,
            STANDARD.decode(field("secret")?).map_err(|_| invalid("secret"))?,
            field("algorithm")?.parse().map_err(|()| invalid("algorithm"))?,
        ),
        _ => Err(invalid("provider")),
    }
}
