//! Invite links, with which a new computer joins a cluster.
//!
//! A member creates the link, and a person carries it to the new computer. That computer connects
//! to the member's *lobby*, the network endpoint for nodes that are not members yet.

use std::{fmt, str::FromStr};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use covey_node_logic::records::InviteKey;
use covey_types::ClusterId;

/// Invite link: the cluster, a generated secret, and the addresses of the inviting node.
///
/// The link is short, since people copy and scan it. Its form is
/// `covey://join/KEY?at=192.168.1.7:4700`, where `KEY` is the cluster id and the secret in
/// Base64. The `join_key` in `covey.toml` is such a link too.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InviteLink {
    pub key: InviteKey,
    /// Lobby addresses of the node, as a person types them; never empty in a parsed link.
    pub addresses: Vec<String>,
}

/// Error while parsing an invite link. Remedy for most errors: copy the whole link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LinkError {
    /// The text does not begin with `covey://join/`.
    #[error("it does not begin with covey://join/")]
    Scheme,
    /// The key, which holds cluster id and secret, is invalid.
    #[error("the key in it is not 64 letters, digits, hyphens and underscores")]
    Key,
    /// The link has no address.
    #[error("it has no address in it")]
    NoAddress,
    /// An address contains invalid characters.
    #[error("an address in it cannot be read")]
    Address,
    /// The link has an unknown part: another version of Covey created the link.
    #[error("it has a part that is not known")]
    UnknownPart,
}

impl InviteLink {
    /// Maximum number of addresses in a link. A computer is rarely in that many networks.
    pub const MAX_ADDRESSES: usize = 16;
    const PREFIX: &str = "covey://join/";
}

impl fmt::Display for InviteLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let InviteKey { cluster, secret } = self.key;
        let key = URL_SAFE_NO_PAD.encode([cluster.0.as_slice(), secret.as_slice()].concat());
        write!(f, "{}{key}", Self::PREFIX)?;

        for (index, address) in self.addresses.iter().take(Self::MAX_ADDRESSES).enumerate() {
            let separator = if index == 0 { '?' } else { '&' };
            write!(f, "{separator}at={address}")?;
        }

        Ok(())
    }
}

impl FromStr for InviteLink {
    type Err = LinkError;

    fn from_str(text: &str) -> Result<Self, LinkError> {
        let rest = text.trim().strip_prefix(Self::PREFIX).ok_or(LinkError::Scheme)?;
        let (key, query) = rest.split_once('?').ok_or(LinkError::NoAddress)?;

        let key = URL_SAFE_NO_PAD.decode(key).map_err(|_| LinkError::Key)?;
        let (cluster, secret) = key.split_first_chunk().ok_or(LinkError::Key)?;
        let secret: [u8; 16] = secret.try_into().map_err(|_| LinkError::Key)?;

        let mut addresses = Vec::new();
        for part in query.split('&') {
            match part.split_once('=') {
                Some(("at", address)) if addresses.len() < Self::MAX_ADDRESSES => {
                    addresses.push(validate_address(address)?);
                }
                _ => return Err(LinkError::UnknownPart),
            }
        }
        if addresses.is_empty() {
            return Err(LinkError::NoAddress);
        }

        Ok(Self { key: InviteKey { cluster: ClusterId(*cluster), secret }, addresses })
    }
}

/// Shortens a libp2p address such as `/ip4/10.0.0.7/tcp/4700` to `10.0.0.7:4700`.
pub(crate) fn to_short_address(address: &str) -> String {
    match address.split('/').collect::<Vec<_>>().as_slice() {
        ["", "ip4", ip, "tcp", port] => format!("{ip}:{port}"),
        ["", "ip6", ip, "tcp", port] => format!("[{ip}]:{port}"),
        _ => address.to_owned(),
    }
}

/// Validates an address. IP addresses and DNS names need no escaping in a link.
fn validate_address(address: &str) -> Result<String, LinkError> {
    let has_valid_chars = address
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "/.:-_[]".contains(c));
    if address.is_empty() || address.len() > 200 || !has_valid_chars {
        return Err(LinkError::Address);
    }

    Ok(address.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link() -> InviteLink {
        InviteLink {
            key: InviteKey { cluster: ClusterId([7; 32]), secret: [9; 16] },
            addresses: ["/ip4/10.0.0.1/tcp/4100", "/ip6/fd77::1/tcp/4100"]
                .map(to_short_address)
                .into(),
        }
    }

    #[test]
    fn link_round_trips_and_is_short() {
        let text = link().to_string();

        assert_eq!(text.parse(), Ok(link()));
        assert!(text.ends_with("?at=10.0.0.1:4100&at=[fd77::1]:4100"), "{text}");
        assert!(text.len() <= 120, "{text}");
    }

    #[test]
    fn secret_does_not_show_in_logs() {
        let text = format!("{:?}", link());

        assert!(!text.contains("9, 9") && !text.contains("CQkJ"), "{text}");
    }

    #[test]
    fn link_that_was_cut_or_changed_is_refused() {
        let full_link = link().to_string();

        for (text, error) in [
            (full_link.replace("covey", "http"), LinkError::Scheme),
            (full_link.replace("join/Bw", "join/"), LinkError::Key),
            (full_link.replace("join/", "join/BwcH"), LinkError::Key),
            (full_link.split('?').next().unwrap().to_owned(), LinkError::NoAddress),
            (full_link.replace("10.0.0.1:4100", ""), LinkError::Address),
            (full_link.replace("4100", "%20"), LinkError::Address),
            (format!("{full_link}&role=admin"), LinkError::UnknownPart),
        ] {
            assert_eq!(text.parse::<InviteLink>(), Err(error), "{text}");
        }
    }
}
