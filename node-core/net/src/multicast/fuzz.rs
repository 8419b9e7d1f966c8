//! Decoder of beacons under fuzzing.

use covey_simulator::fuzz::Parser;
use covey_types::NodeId;

use super::packet::Beacon;

pub(crate) const PARSER: Parser = Parser::new("beacon", check, || vec![SEED.encode()]);

const SEED: Beacon =
    Beacon { node: NodeId([7; 32]), instance: 1, port: 4_700, index: 2, is_query: true };

fn check(bytes: &[u8]) {
    if let Some(beacon) = Beacon::decode(bytes) {
        assert_eq!(Beacon::decode(&beacon.encode()), Some(beacon));
    }
}
