//! References from settings to the secrets that hold their credentials.
//!
//! Every member stores the settings, so they should not contain a mail password or a webhook URL.
//! Such a credential is moved into a secret, and the setting keeps only a reference, `${KEY/NAME}`.
//!
//! `KEY`, the secret's *scope*, must be the setting's own key. Without that rule, someone could
//! refer to an agent's secret as the mail password, and have it sent to a server of their choice.

use covey_types::{Name, secret::SecretName};

use super::{AlertTarget, AlertTargets, MailServer};

const TARGETS_KEY: &str = "alerts.notify";
const MAIL_SERVER_KEY: &str = "alerts.smtp";

/// Returns the value of the setting `key` with a reference in place of each credential.
///
/// `secret_for` is called with each credential, and returns the name of the secret that holds it.
/// That secret's scope must be `key`. Invalid values are returned unchanged.
///
/// # Errors
///
/// Returns the first error of `secret_for`.
pub fn conceal_credentials<E>(
    key: &Name,
    value: &str,
    mut secret_for: impl FnMut(&str) -> Result<SecretName, E>,
) -> Result<String, E> {
    if key.as_str() == TARGETS_KEY
        && let Ok(targets) = value.parse::<AlertTargets>()
    {
        return conceal_targets(&targets, secret_for);
    }

    if key.as_str() == MAIL_SERVER_KEY
        && let Ok(server) = MailServer::from_input(value)
    {
        let Some(password) = server.password().filter(|_| server.secret().is_none()) else {
            return Ok(server.to_string());
        };
        let secret = secret_for(password)?;
        return Ok(server.with_password(&format_reference(&secret)).to_string());
    }

    Ok(value.to_owned())
}

/// Returns the secrets to which a value of the setting `key` refers.
#[must_use]
pub fn credential_secrets(key: &str, value: &str) -> Vec<SecretName> {
    match key {
        TARGETS_KEY => {
            let targets: AlertTargets = value.parse().unwrap_or_default();
            targets.as_slice().iter().filter_map(AlertTarget::secret).collect()
        }
        MAIL_SERVER_KEY => {
            Vec::from_iter(value.parse::<MailServer>().ok().and_then(|server| server.secret()))
        }
        _ => Vec::new(),
    }
}

/// Writes `targets` with a reference for each URL that still contains a credential.
fn conceal_targets<E>(
    targets: &AlertTargets,
    mut secret_for: impl FnMut(&str) -> Result<SecretName, E>,
) -> Result<String, E> {
    let mut words = Vec::new();
    for target in targets.as_slice() {
        if let Some(url) = target.url()
            && has_credential(url)
            && target.secret().is_none()
        {
            // The secret holds the whole URL. The setting keeps the scheme and the host, as in
            // `https://example.org/${alerts.notify/NAME}`. That is the redacted form, with the
            // reference in place of its `…`.
            let secret = secret_for(url)?;
            words.push(target.redacted().replace('…', &format_reference(&secret)));
        } else {
            words.push(target.to_string());
        }
    }

    Ok(words.join(" "))
}

impl AlertTarget {
    /// Returns the secret that holds the whole URL of this destination, if any.
    #[must_use]
    pub fn secret(&self) -> Option<SecretName> {
        let (_scheme, rest) = self.url()?.split_once("://")?;
        let (_host, path) = rest.split_once('/')?;
        parse_reference(path, TARGETS_KEY)
    }

    /// Returns this destination with another URL; an email address stays as it is.
    #[must_use]
    pub fn with_url(&self, url: &str) -> Self {
        match self {
            Self::Webhook(_) => Self::Webhook(url.to_owned()),
            Self::Ntfy(_) => Self::Ntfy(url.to_owned()),
            Self::Mail(_) => self.clone(),
        }
    }

    fn url(&self) -> Option<&str> {
        match self {
            Self::Webhook(url) | Self::Ntfy(url) => Some(url),
            Self::Mail(_) => None,
        }
    }
}

impl MailServer {
    /// Returns the secret that holds the password, if any.
    #[must_use]
    pub fn secret(&self) -> Option<SecretName> {
        parse_reference(self.password()?, MAIL_SERVER_KEY)
    }

    fn password(&self) -> Option<&str> {
        let (_, password) = self.url()?.login?;
        if password.is_empty() { None } else { Some(password) }
    }
}

/// Returns `true` if a URL has more than a scheme, a host and a port. Any other part may contain a
/// token or a password.
fn has_credential(url: &str) -> bool {
    let (_, rest) = url.split_once("://").unwrap_or_default();
    rest.trim_end_matches('/').contains(['/', '?', '#', '@'])
}

/// Writes the reference to `secret`: `${KEY/NAME}`.
fn format_reference(secret: &SecretName) -> String {
    format!("${{{secret}}}")
}

/// Parses a reference to a secret with the scope `key`.
fn parse_reference(text: &str, key: &str) -> Option<SecretName> {
    let name = text.strip_circumfix("${", '}')?;
    let (scope, _) = name.rsplit_once('/')?;
    if scope != key {
        return None;
    }

    SecretName::new(name).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the stored value, and the credentials that became secrets.
    fn conceal(key: &str, value: &str) -> (String, Vec<String>) {
        let mut credentials = Vec::new();
        let stored = conceal_credentials(&Name::new(key).unwrap(), value, |credential| {
            credentials.push(credential.to_owned());
            SecretName::new(&format!("{key}/A"))
        });
        (stored.unwrap(), credentials)
    }

    #[test]
    fn password_of_the_mail_server_is_replaced_once_and_can_be_put_back() {
        let typed = "smtps://ann@a.example:p@ss:w@a.example:465?from=c@a.example";

        let (stored, credentials) = conceal(MAIL_SERVER_KEY, typed);

        assert_eq!(stored, "smtps://ann@a.example:${alerts.smtp/A}@a.example:465?from=c@a.example");
        assert_eq!(credentials, ["p@ss:w"]);
        assert!(conceal(MAIL_SERVER_KEY, &stored).1.is_empty());
        let server: MailServer = stored.parse().unwrap();
        assert_eq!(server.with_password("p@ss:w").to_string(), typed);
    }

    #[test]
    fn addresses_with_a_path_or_a_login_are_replaced_once() {
        let typed = "ntfy:https://ann:pw@a.example/topic http://b.example/ mailto:ann@a.example";

        let (stored, credentials) = conceal(TARGETS_KEY, typed);

        let expected =
            "ntfy:https://a.example/${alerts.notify/A} http://b.example/ mailto:ann@a.example";
        assert_eq!(stored, expected);
        assert_eq!(credentials, ["https://ann:pw@a.example/topic"]);
        assert!(conceal(TARGETS_KEY, &stored).1.is_empty());
    }

    #[test]
    fn sender_may_have_a_name() {
        let typed = "smtps://ann:pw@a.example?from=Covey <ann@example.org>";

        let (stored, _) = conceal(MAIL_SERVER_KEY, typed);

        assert_eq!(stored, "smtps://ann:${alerts.smtp/A}@a.example?from=ann@example.org");
        assert_eq!(credential_secrets(MAIL_SERVER_KEY, &stored)[0].as_str(), "alerts.smtp/A");
    }

    #[test]
    fn webhooks_of_one_server_have_different_labels() {
        let target: AlertTarget = "https://a.example/${alerts.notify/CREDENTIAL_1a2b3c4d}"
            .parse()
            .unwrap();

        assert_eq!(target.label(), "a.example (1a2b)");
    }

    #[test]
    fn setting_cannot_refer_to_the_secret_of_an_agent() {
        let server: MailServer = "smtps://ann:${API_TOKEN}@a.example".parse().unwrap();

        assert_eq!(server.secret(), None);
    }
}
