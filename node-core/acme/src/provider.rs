//! DNS providers: their settings, and the TXT record that they publish.

#[cfg(target_os = "linux")]
mod client;
mod table;
#[cfg(test)]
mod tests;

/// Stands in for the clients where their C library is not built.
#[cfg(not(target_os = "linux"))]
mod client {
    use std::future::{Ready, ready};

    use super::{RecordChange, TxtRecord, Values};

    pub(super) fn apply(
        _: &str,
        _: &Values,
        _: RecordChange,
        _: &TxtRecord<'_>,
    ) -> Ready<Result<(), String>> {
        ready(Err("only computers that run Linux can contact it".to_owned()))
    }
}

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_types::{
    domain::{DomainAccess, DomainSettings},
    event::Excerpt,
};
use tokio::time::timeout;

use crate::error::{ObtainError, SettingsError};

pub use table::PROVIDERS;

const RFC_2136: &str = "rfc2136";
pub(crate) const DUCK_DNS: &str = "duckdns";
pub(crate) const DUCK_DNS_ZONE: &str = "duckdns.org";
/// Maximum length of a field's value in bytes.
const MAX_VALUE_LEN: usize = 2_048;
/// Timeout of a change of a record, which takes several requests.
const CHANGE_TIMEOUT: Duration = Duration::from_mins(2);

/// Values of all fields of a provider, including the secret ones.
type Values = BTreeMap<&'static str, String>;

/// Service that hosts the DNS zone of a domain.
#[derive(Clone, Copy, Debug)]
pub struct Provider {
    pub id: &'static str,
    /// Name for people.
    pub name: &'static str,
    pub fields: &'static [Field],
}

/// Setting that a provider needs.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    pub key: &'static str,
    /// Name for people, in the provider's own terms.
    pub label: &'static str,
    pub is_secret: bool,
    /// Default value; `None` if the field is required.
    pub default: Option<&'static str>,
}

impl Provider {
    /// Returns `true` if Covey's tests obtain certificates through a real server of this kind.
    #[must_use]
    pub fn is_tested(&self) -> bool {
        self.id == RFC_2136
    }

    /// Checks that the provider is known, and that its fields are complete and well-formed.
    ///
    /// # Errors
    ///
    /// See [`SettingsError`].
    pub fn check(settings: &DomainSettings, access: &DomainAccess) -> Result<(), SettingsError> {
        field_values(settings, access).map(drop)
    }
}

fn field_values(settings: &DomainSettings, access: &DomainAccess) -> Result<Values, SettingsError> {
    let Some(provider) = PROVIDERS.iter().find(|provider| provider.id == settings.provider) else {
        return Err(SettingsError::UnknownProvider(settings.provider.clone()));
    };

    let parent = settings.name.as_str().split_once('.').map(|(_, parent)| parent);
    if provider.id == DUCK_DNS && parent != Some(DUCK_DNS_ZONE) {
        return Err(SettingsError::Invalid { key: "the domain", expected: "NAME.duckdns.org" });
    }

    // Every member can read the options, so a secret among them is refused.
    let mut options = settings.options.clone();
    let mut secrets = access.secrets.clone();
    let mut values = Values::new();
    for &Field { key, label, is_secret, default } in provider.fields {
        let given = if is_secret {
            secrets.remove(key).map(|secret| secret.reveal().to_owned())
        } else {
            options.remove(key)
        };
        let given = given.as_deref().map(str::trim).filter(|value| !value.is_empty());
        let value = given.or(default).ok_or(SettingsError::Missing { key, label })?;

        check_value(provider.id, key, value)?;
        values.insert(key, value.to_owned());
    }

    match options.into_keys().chain(secrets.into_keys()).next() {
        Some(key) => Err(SettingsError::UnknownField { provider: provider.name, key }),
        None => Ok(values),
    }
}

fn check_value(provider: &str, key: &'static str, value: &str) -> Result<(), SettingsError> {
    let is_line = value.len() <= MAX_VALUE_LEN && !value.contains(char::is_control);
    let expected = match (provider, key) {
        _ if !is_line => "one line of at most 2,048 characters",
        (RFC_2136, "server") if parse_server(value).is_none() => "an IP address, or IP:PORT",
        (RFC_2136, "secret") if STANDARD.decode(value).is_err() => "the TSIG key in Base64",
        (RFC_2136, "algorithm")
            if !matches!(value, "hmac-sha256" | "hmac-sha384" | "hmac-sha512") =>
        {
            "hmac-sha256, hmac-sha384 or hmac-sha512"
        }
        ("ovh", "endpoint") if !matches!(value, "ovh-eu" | "ovh-ca" | "ovh-us") => {
            "ovh-eu, ovh-ca or ovh-us"
        }
        _ => return Ok(()),
    };
    Err(SettingsError::Invalid { key, expected })
}

/// Returns the user's own name server; `None` for a hosted zone.
pub(crate) fn own_server(settings: &DomainSettings) -> Option<SocketAddr> {
    let server = settings
        .options
        .get("server")
        .filter(|_| settings.provider == RFC_2136)?;
    parse_server(server.trim())
}

fn parse_server(text: &str) -> Option<SocketAddr> {
    text.parse()
        .ok()
        .or_else(|| Some(SocketAddr::new(text.parse().ok()?, 53)))
}

/// One value of a TXT record.
pub(crate) struct TxtRecord<'a> {
    pub(crate) zone: &'a str,
    pub(crate) name: &'a str,
    pub(crate) value: &'a str,
}

#[derive(Clone, Copy)]
pub(crate) enum RecordChange {
    Add,
    Remove,
}

impl TxtRecord<'_> {
    /// Adds or removes this value. Other values of the name stay, except at Duck DNS.
    pub(crate) async fn change(
        &self,
        change: RecordChange,
        settings: &DomainSettings,
        access: &DomainAccess,
    ) -> Result<(), ObtainError> {
        let values = field_values(settings, access)?;

        let request = Box::pin(client::apply(&settings.provider, &values, change, self));
        match timeout(CHANGE_TIMEOUT, request).await {
            Ok(result) => result.map_err(|error| ObtainError::Provider(redact(error, access))),
            Err(_) => Err(ObtainError::Provider("it did not answer in time".to_owned())),
        }
    }
}

/// Removes secrets from a client's error, which every member will see.
fn redact(mut error: String, access: &DomainAccess) -> String {
    for secret in access.secrets.values() {
        error = error.replace(secret.reveal().trim(), "***");
    }

    // The query of a URL may hold a secret in percent-encoding.
    let words = error.split_whitespace();
    let words = words.map(|word| word.split_once('?').map_or(word, |(path, _)| path));
    Excerpt::new(&Vec::from_iter(words).join(" ")).into()
}
