//! Address of an HTTP server, such as the OpenTelemetry collector in the setting `traces.endpoint`.

use std::{fmt, str::FromStr};

/// Address of an HTTP server, `http://HOST:PORT` or `https://HOST[:PORT]`; empty for no server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerAddress(String);

/// Parse error of [`ServerAddress`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected http://HOST:PORT or https://HOST[:PORT], like http://127.0.0.1:4318")]
pub struct ServerAddressError;

impl ServerAddress {
    /// No server.
    pub const NONE: Self = Self(String::new());

    /// Returns scheme, host and port, without a `/` at the end; `None` without a server.
    #[must_use]
    pub fn origin(&self) -> Option<&str> {
        if self.0.is_empty() { None } else { Some(self.0.as_str()) }
    }
}

impl FromStr for ServerAddress {
    type Err = ServerAddressError;

    fn from_str(text: &str) -> Result<Self, ServerAddressError> {
        if text.is_empty() {
            return Ok(Self::NONE);
        }

        let origin = text.trim_suffix('/');
        let (scheme, authority) = origin.split_once("://").ok_or(ServerAddressError)?;
        let (_, port) = host_and_port(authority).ok_or(ServerAddressError)?;

        match (scheme, port) {
            ("https", _) | ("http", Some(_)) => Ok(Self(origin.to_owned())),
            _ => Err(ServerAddressError),
        }
    }
}

/// Parses `HOST[:PORT]`. An IPv6 address stands in brackets, and is returned without them.
pub(super) fn host_and_port(authority: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = match authority.rsplit_once(':') {
        // In `[::1]`, the last colon belongs to the address and does not introduce a port.
        Some((host, port)) if !authority.ends_with(']') => (host, Some(port.parse::<u16>().ok()?)),
        _ => (authority, None),
    };
    if port == Some(0) {
        return None;
    }

    let in_brackets = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    match in_brackets {
        Some(address) if looks_like_ipv6(address) => Some((address, port)),
        None if looks_like_host_name(host) => Some((host, port)),
        _ => None,
    }
}

fn looks_like_ipv6(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|byte| byte.is_ascii_hexdigit() || b":.".contains(&byte))
}

fn looks_like_host_name(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for ServerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
