//! ARP packets for IPv4 in Ethernet frames (RFC 826).

use std::net::Ipv4Addr;

use crate::protocol::Mac;

/// Length of a frame without padding, in bytes.
pub(super) const FRAME_LENGTH: usize = 42;
/// Frame type, hardware type, protocol type, both address lengths, and the opcode's upper byte.
const HEADER: [u8; 9] = [8, 6, 0, 1, 8, 0, 6, 4, 0];
const REQUEST: u8 = 1;
const REPLY: u8 = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Arp {
    pub(super) is_reply: bool,
    /// Hardware address of the sender.
    pub(super) mac: Mac,
    pub(super) sender: Ipv4Addr,
    pub(super) target: Ipv4Addr,
}

impl Arp {
    pub(super) fn request(mac: Mac, sender: Ipv4Addr, target: Ipv4Addr) -> Self {
        Self { is_reply: false, mac, sender, target }
    }

    /// Returns a request that changes no cache (RFC 5227, section 2.1.1).
    pub(super) fn probe(mac: Mac, ip: Ipv4Addr) -> Self {
        Self::request(mac, Ipv4Addr::UNSPECIFIED, ip)
    }

    /// Returns a request that updates all caches (RFC 5227, section 2.3).
    pub(super) fn announcement(mac: Mac, ip: Ipv4Addr) -> Self {
        Self::request(mac, ip, ip)
    }

    pub(super) fn is_probe_for(self, ip: Ipv4Addr) -> bool {
        self == Self::probe(self.mac, ip)
    }

    /// Returns the packet as a broadcast frame.
    pub(super) fn encode(self) -> Vec<u8> {
        let opcode = if self.is_reply { REPLY } else { REQUEST };
        let (sender, target) = (self.sender.octets(), self.target.octets());
        [&[0xff; 6][..], &self.mac, &HEADER, &[opcode], &self.mac, &sender, &[0; 6], &target]
            .concat()
    }

    pub(super) fn decode(frame: &[u8]) -> Option<Self> {
        let (&opcode, rest) = frame.get(12..)?.strip_prefix(&HEADER)?.split_first()?;
        let (&mac, rest) = rest.split_first_chunk()?;
        let (&sender, rest) = rest.split_first_chunk::<4>()?;
        let &target = rest.get(6..)?.first_chunk::<4>()?;

        let packet =
            Self { is_reply: opcode == REPLY, mac, sender: sender.into(), target: target.into() };
        [REQUEST, REPLY].contains(&opcode).then_some(packet)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_complete_frame_is_decoded() {
        let packet = Arp::probe([2; 6], [10, 0, 0, 5].into());

        let frame = packet.encode();

        assert_eq!(Arp::decode(&frame), Some(packet));
        assert!((0..FRAME_LENGTH).all(|length| Arp::decode(&frame[..length]).is_none()));
    }
}
