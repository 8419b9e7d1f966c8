//! Addresses without a lifetime, which `getifaddrs` cannot tell from those that expire.

use std::{io, net::IpAddr};

use rtnetlink::{
    packet_core::{Emitable as _, NLM_F_DUMP, NLM_F_REQUEST, NetlinkMessage, NetlinkPayload},
    packet_route::{
        AddressFamily, RouteNetlinkMessage,
        address::{AddressAttribute, AddressHeaderFlags, AddressMessage},
    },
    sys::Socket,
};

/// Protocol number of the routing messages; see netlink(7).
const NETLINK_ROUTE: i32 = 0;

/// Returns `true` if this machine has the IPv4 address `ip` without a lifetime; see rtnetlink(7).
pub(super) fn contains(ip: IpAddr) -> io::Result<bool> {
    let socket = Socket::new(NETLINK_ROUTE)?;
    socket.send(&dump_request()?, 0)?;

    loop {
        let (datagram, _) = socket.recv_from_full()?;
        let mut rest = datagram.as_slice();
        while !rest.is_empty() {
            let message = NetlinkMessage::<RouteNetlinkMessage>::deserialize(rest)
                .map_err(|error| io::Error::other(error.to_string()))?;
            let length = usize::try_from(message.header.length).map_err(io::Error::other)?;
            rest = rest.get(length..).unwrap_or_default();

            // Any other message ends the list.
            let NetlinkPayload::InnerMessage(RouteNetlinkMessage::NewAddress(address)) =
                message.payload
            else {
                return Ok(false);
            };
            if address.attributes.contains(&AddressAttribute::Local(ip)) {
                return Ok(address.header.flags.contains(AddressHeaderFlags::Permanent));
            }
        }
    }
}

fn dump_request() -> io::Result<Vec<u8>> {
    let mut filter = AddressMessage::default();
    filter.header.family = AddressFamily::Inet;
    let mut request = NetlinkMessage::from(RouteNetlinkMessage::GetAddress(filter));
    request.header.flags = NLM_F_REQUEST | NLM_F_DUMP;

    let mut bytes = Vec::new();
    request.emit(&mut bytes).map_err(io::Error::other)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_is_permanent_and_a_missing_address_is_not() {
        assert!(contains([127, 0, 0, 1].into()).unwrap());
        assert!(!contains([203, 0, 113, 77].into()).unwrap());
    }
}
