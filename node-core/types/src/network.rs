//! Identity of a local network.

use std::{fmt, net::Ipv4Addr};

use serde::{Deserialize, Serialize};

/// Identity of a local network. Most routers use one of a few subnets, so the hardware address of
/// the router distinguishes a café from a home.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct NetworkId {
    /// First address of the subnet.
    pub subnet: Ipv4Addr,
    /// Length of the subnet's prefix in bits.
    pub prefix: u8,
    /// Hardware address of the default gateway; `None` in a network without one.
    pub router: Option<[u8; 6]>,
}

impl NetworkId {
    /// Returns the network of an address.
    #[must_use]
    pub fn new(ip: Ipv4Addr, prefix: u8, router: Option<[u8; 6]>) -> Self {
        // The shift overflows for a prefix of 32 bits, which leaves no bits for the host.
        let host_mask = u32::MAX.checked_shr(prefix.into()).unwrap_or(0);
        let subnet = Ipv4Addr::from_bits(ip.to_bits() & !host_mask);

        Self { subnet, prefix, router }
    }

    /// Returns `true` if `ip` lies in the subnet.
    #[must_use]
    pub fn contains(&self, ip: Ipv4Addr) -> bool {
        Self::new(ip, self.prefix, self.router) == *self
    }
}

impl fmt::Display for NetworkId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.subnet, self.prefix)?;

        if let Some(router) = self.router {
            let octets = router.map(|byte| format!("{byte:02x}"));
            write!(f, ", router {}", octets.join(":"))?;
        }
        Ok(())
    }
}
