//! Destinations of notifications about alerts, and their text format.
//!
//! The setting `alerts.notify` lists the webhooks, ntfy topics and email addresses that receive
//! alerts. A URL often contains a credential, so events and logs show only its redacted form.

use std::{fmt, str::FromStr};

/// Destination of notifications.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AlertTarget {
    /// Address that accepts alerts as JSON.
    Webhook(String),
    /// Address of a topic on an ntfy server.
    Ntfy(String),
    /// Email address.
    Mail(String),
}

/// List of destinations, separated by spaces or line breaks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AlertTargets(Vec<AlertTarget>);

/// Error: a word is not a destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected addresses like https://example.org/hook, ntfy:https://ntfy.sh/topic or \
     mailto:ann@example.org, separated by spaces"
)]
pub struct AlertTargetError;

impl AlertTargets {
    /// Empty list.
    pub const NONE: Self = Self(Vec::new());

    /// Returns all destinations in order.
    #[must_use]
    pub fn as_slice(&self) -> &[AlertTarget] {
        &self.0
    }

    /// Returns the list with [`AlertTarget::redacted`] destinations.
    #[must_use]
    pub fn redacted(&self) -> String {
        self.0.iter().map(AlertTarget::redacted).collect::<Vec<_>>().join(" ")
    }
}

impl AlertTarget {
    /// Returns the host or the email address, which contain no credentials. The start of the
    /// secret's random name tells the URLs of one host apart.
    #[must_use]
    pub fn label(&self) -> String {
        let host = match self {
            Self::Webhook(url) | Self::Ntfy(url) => host_of(url),
            Self::Mail(address) => return address.clone(),
        };

        match self.secret() {
            Some(secret) => {
                let id = secret.variable().rsplit('_').next().unwrap_or_default();
                format!("{host} ({id:.4})")
            }
            None => host.to_owned(),
        }
    }

    /// Returns the destination for events and logs. A URL is cut down to its host, because anyone
    /// who knows a webhook's path or an ntfy topic can post to it.
    #[must_use]
    pub fn redacted(&self) -> String {
        match self {
            Self::Webhook(url) => without_path(url),
            Self::Ntfy(url) => format!("ntfy:{}", without_path(url)),
            Self::Mail(_) => self.to_string(),
        }
    }
}

impl FromStr for AlertTargets {
    type Err = AlertTargetError;

    fn from_str(text: &str) -> Result<Self, AlertTargetError> {
        text.split_whitespace()
            .map(str::parse)
            .collect::<Result<_, _>>()
            .map(Self)
    }
}

impl FromStr for AlertTarget {
    type Err = AlertTargetError;

    fn from_str(word: &str) -> Result<Self, AlertTargetError> {
        if let Some(address) = word.strip_prefix("mailto:")
            && is_mailbox(address)
        {
            Ok(Self::Mail(address.to_owned()))
        } else if let Some(url) = word.strip_prefix("ntfy:")
            && is_url(url)
        {
            Ok(Self::Ntfy(url.to_owned()))
        } else if is_url(word) {
            Ok(Self::Webhook(word.to_owned()))
        } else {
            Err(AlertTargetError)
        }
    }
}

/// Returns `true` for an absolute URL in printable ASCII, with a host.
fn is_url(text: &str) -> bool {
    let Some(rest) = text.strip_prefix("https://").or_else(|| text.strip_prefix("http://")) else {
        return false;
    };

    let has_host = !rest.is_empty() && !rest.starts_with(['/', '?', '#']);
    has_host && text.bytes().all(|byte| byte.is_ascii_graphic())
}

/// Returns scheme and host of a URL, without a password.
fn without_path(url: &str) -> String {
    let (scheme, _) = url.split_once("://").unwrap_or_default();
    format!("{scheme}://{}/…", host_of(url))
}

/// Returns the host of a URL, with its port.
fn host_of(url: &str) -> &str {
    let (_, rest) = url.split_once("://").unwrap_or_default();
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();

    // The authority may begin with `USER:PASSWORD@`.
    authority.rsplit('@').next().unwrap_or_default()
}

/// Returns `true` for a single email address.
pub(super) fn is_mailbox(text: &str) -> bool {
    let Some((user, host)) = text.split_once('@') else {
        return false;
    };
    if user.is_empty() || user.starts_with('-') {
        return false;
    }
    if host.is_empty() || host.contains('@') {
        return false;
    }

    text.bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"@._+-".contains(&byte))
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for AlertTargets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let targets: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        f.write_str(&targets.join(" "))
    }
}

impl fmt::Display for AlertTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Webhook(url) => f.write_str(url),
            Self::Ntfy(url) => write!(f, "ntfy:{url}"),
            Self::Mail(address) => write!(f, "mailto:{address}"),
        }
    }
}
