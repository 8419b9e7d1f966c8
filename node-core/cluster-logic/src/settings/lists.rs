//! Settings whose values are lists of subnets or of web origins.
//!
//! These are the values of the `gateway.*` settings: the additional networks that may reach agents,
//! the trusted reverse proxies, and the web pages that may use the cluster's models.

use std::{fmt, net::IpAddr, str::FromStr};

use covey_types::{agent::address::is_valid_origin, network::NetworkId};

use super::SettingProblem;

/// Comma-separated IPv4 subnets and addresses: `10.8.0.0/24, 192.168.1.5`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Subnets(Vec<NetworkId>);

/// Comma-separated web origins, where an agent's name stands for that agent's pages:
/// `chat, app://obsidian.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origins(Vec<String>);

impl Subnets {
    /// Contains no address.
    pub const NONE: Self = Self(Vec::new());

    /// Returns `true` if `ip` lies in one of the subnets. `::1` counts as `127.0.0.1`.
    #[must_use]
    pub fn contains(&self, ip: IpAddr) -> bool {
        let ip = match ip.to_canonical() {
            IpAddr::V4(ip) => ip,
            IpAddr::V6(ip) if ip.is_loopback() => [127, 0, 0, 1].into(),
            IpAddr::V6(_) => return false,
        };

        self.0.iter().any(|subnet| subnet.contains(ip))
    }
}

impl Origins {
    /// Contains no origin.
    pub const NONE: Self = Self(Vec::new());

    /// Returns the entries.
    #[must_use]
    pub fn as_slice(&self) -> &[String] {
        &self.0
    }
}

/// Splits a list at commas and spaces.
fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split([',', ' ']).filter(|word| !word.is_empty())
}

/// Parses `ADDRESS/PREFIX`, or a single address, which is a subnet with the prefix length 32.
fn parse_subnet(word: &str) -> Option<NetworkId> {
    let (ip, prefix) = word.split_once('/').unwrap_or((word, "32"));
    let prefix: u8 = prefix.parse().ok()?;
    if prefix > 32 {
        return None;
    }

    let router = None;
    Some(NetworkId::new(ip.parse().ok()?, prefix, router))
}

impl FromStr for Subnets {
    type Err = SettingProblem;

    fn from_str(text: &str) -> Result<Self, SettingProblem> {
        let mut subnets = Vec::new();
        for word in words(text) {
            subnets.push(parse_subnet(word).ok_or(SettingProblem::NotSubnets)?);
        }

        Ok(Self(subnets))
    }
}

impl FromStr for Origins {
    type Err = SettingProblem;

    fn from_str(text: &str) -> Result<Self, SettingProblem> {
        if !words(text).all(is_valid_origin) {
            return Err(SettingProblem::NotOrigins);
        }

        Ok(Self(words(text).map(str::to_owned).collect()))
    }
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for Subnets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subnets: Vec<String> = self.0.iter().map(NetworkId::to_string).collect();
        f.write_str(&subnets.join(", "))
    }
}

/// Writes the format that [`FromStr`] reads.
impl fmt::Display for Origins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subnets_contain_their_addresses_alone() {
        let subnets: Subnets = "10.8.0.7/24,127.0.0.1".parse().unwrap();
        let contains = |ip: &str| subnets.contains(ip.parse().unwrap());

        assert_eq!(subnets.to_string(), "10.8.0.0/24, 127.0.0.1/32");
        assert!(contains("10.8.0.255") && contains("::1"));
        assert!(!contains("10.8.1.0") && !contains("fd00::1"));
        for text in ["10.8.0.0/33", "10.8.0", "fd00::/8", "vpn"] {
            assert_eq!(text.parse::<Subnets>(), Err(SettingProblem::NotSubnets), "{text}");
        }
    }
}
