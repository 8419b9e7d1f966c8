//! Address of the SMTP server that sends notifications, and its text format.
//!
//! This is the value of the setting `alerts.smtp`. The address may contain a password, so events,
//! logs and `Debug` show only its scheme and host.

use std::{fmt, str::FromStr};

use super::{alert_targets::is_mailbox, server::host_and_port};

/// SMTP server, `smtp[s]://[USER:PASSWORD@]HOST[:PORT][?from=ADDRESS]`; empty for no server.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct MailServer(String);

/// Parts of a [`MailServer`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SmtpUrl<'a> {
    /// `true` for `smtps`, where the connection begins with TLS (RFC 8314).
    pub has_implicit_tls: bool,
    /// User and password, percent-encoded.
    pub login: Option<(&'a str, &'a str)>,
    pub host: &'a str,
    /// `None` for the default port.
    pub port: Option<u16>,
    /// Address of the sender.
    pub from: Option<&'a str>,
}

/// Parse error of [`MailServer`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "expected smtps://USER:PASSWORD@HOST, or smtp://… for STARTTLS; :PORT and ?from=ADDRESS may follow"
)]
pub struct MailServerError;

impl MailServer {
    /// No server.
    pub const NONE: Self = Self(String::new());

    /// Parses what a person has typed. The sender may be `Name <ADDRESS>`, of which the address is
    /// stored: all mails have the name Covey.
    pub(super) fn from_input(text: &str) -> Result<Self, MailServerError> {
        if let Some((server, sender)) = text.rsplit_once("?from=")
            && let Some((_name, rest)) = sender.rsplit_once('<')
            && let Some(address) = rest.trim_end().strip_suffix('>')
        {
            return format!("{server}?from={}", address.trim()).parse();
        }
        text.parse()
    }

    /// Returns the parts of the address; `None` without a server.
    #[must_use]
    pub fn url(&self) -> Option<SmtpUrl<'_>> {
        let (scheme, rest) = self.0.split_once("://")?;
        let has_implicit_tls = match scheme {
            "smtps" => true,
            "smtp" => false,
            _ => return None,
        };

        let (rest, from) = match rest.rsplit_once("?from=") {
            Some((rest, from)) if is_mailbox(from) => (rest, Some(from)),
            Some(_) => return None,
            None => (rest, None),
        };

        // User names are often email addresses, so the last `@` ends the login.
        let (login, authority) = match rest.rsplit_once('@') {
            Some((login, authority)) => (Some(login.split_once(':')?), authority),
            None => (None, rest),
        };
        let (host, port) = host_and_port(authority)?;

        Some(SmtpUrl { has_implicit_tls, login, host, port, from })
    }

    /// Returns this server with another password; unchanged if the server has no login.
    #[must_use]
    pub fn with_password(&self, password: &str) -> Self {
        let Some((user, old)) = self.url().and_then(|url| url.login) else {
            return self.clone();
        };

        let old_login = format!("://{user}:{old}@");
        let new_login = format!("://{user}:{password}@");
        Self(self.0.replacen(&old_login, &new_login, 1))
    }

    /// Returns the address for events and logs: scheme and host alone.
    #[must_use]
    pub fn redacted(&self) -> String {
        let Some(SmtpUrl { has_implicit_tls, host, .. }) = self.url() else {
            return String::new();
        };

        let scheme = if has_implicit_tls { "smtps" } else { "smtp" };
        format!("{scheme}://{host}/…")
    }
}

impl FromStr for MailServer {
    type Err = MailServerError;

    fn from_str(text: &str) -> Result<Self, MailServerError> {
        if text.is_empty() {
            return Ok(Self::NONE);
        }

        let server = Self(text.to_owned());
        let is_printable = text.bytes().all(|byte| byte.is_ascii_graphic());
        if !is_printable || server.url().is_none() {
            return Err(MailServerError);
        }

        Ok(server)
    }
}

/// Writes the format that [`FromStr`] reads, with the password.
impl fmt::Display for MailServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for MailServer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MailServer").field(&self.redacted()).finish()
    }
}
