//! Address of an HTTP server.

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
        (!self.0.is_empty()).then_some(self.0.as_str())
    }
}

impl FromStr for ServerAddress {
    type Err = ServerAddressError;

    fn from_str(text: &str) -> Result<Self, ServerAddressError> {
        if text.is_empty() {
            return Ok(Self::NONE);
        }
        let origin = text.strip_suffix('/').unwrap_or(text);
        let (scheme, authority) = origin.split_once("://").ok_or(ServerAddressError)?;
        let (_, port) = host_and_port(authority).ok_or(ServerAddressError)?;
        let is_valid = scheme == "https" || scheme == "http" && port.is_some();
        is_valid.then(|| Self(origin.to_owned())).ok_or(ServerAddressError)
    }
}

/// Parses `HOST[:PORT]`. An IPv6 address stands in brackets, and is returned without them.
pub(super) fn host_and_port(authority: &str) -> Option<(&str, Option<u16>)> {
    let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
        Some((host, port)) => (host, Some(port.parse().ok().filter(|port| *port > 0)?)),
        None => (authority, None),
    };
    let is_name = |byte: u8| byte.is_ascii_alphanumeric() || b".-_".contains(&byte);
    let is_ipv6 = |byte: u8| byte.is_ascii_hexdigit() || b":.".contains(&byte);
    let host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => address.bytes().all(is_ipv6).then_some(address)?,
        None => host.bytes().all(is_name).then_some(host)?,
    };
    (!host.is_empty()).then_some((host, port))
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for ServerAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}
