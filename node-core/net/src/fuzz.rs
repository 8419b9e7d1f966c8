//! Beacons, connection checks and addresses under fuzzing.

use covey_simulator::fuzz::{Parser, consume, seeds_of};

use crate::{
    address::TypedAddress,
    dns::DnsName,
    lobby::{CheckQuestion, CheckReply},
    multicast,
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    multicast::fuzz::PARSER,
    Parser::wire::<CheckQuestion>("check-question"),
    Parser::wire::<CheckReply>("check-reply"),
    Parser::new("address", check_address, || {
        seeds_of(&["nodes.lan:4700", "[fe80::1%2]:4700", "/ip4/10.0.0.2/tcp/4700"])
    }),
];

fn check_address(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    consume((TypedAddress::parse(&text), DnsName::parse(&text)));
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
