//! Encoding of a beacon as a multicast DNS question (RFC 1035, section 4; RFC 6762).
//!
//! A *beacon* announces a node on the LAN. All of its data is in the name that it asks for:
//! `FIELDS.ID1.ID2._covey-beacon._udp.local`, where `ID1` and `ID2` are the halves of the node id.

use covey_types::NodeId;

/// Labels at the end of the name.
const SUFFIX: [&str; 3] = ["_covey-beacon", "_udp", "local"];
/// Header of a query with a single question and no recursion.
const HEADER: [u8; 12] = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
/// Question type TXT, class IN.
const QUESTION: [u8; 4] = [0, 16, 0, 1];
/// Hexadecimal digits of the node id per label. The id is split in two, because a label has at most
/// 63 characters.
const ID_LABEL_LEN: usize = 32;
/// Length of the first label, in hexadecimal digits: query flag (1), instance (16), port (4) and
/// interface index (8).
const FIELDS_LABEL_LEN: usize = 29;

/// Announcement of a node on one link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Beacon {
    /// Node id, unproven until a handshake.
    pub(super) node: NodeId,
    /// Random number of the sending process, which tells apart two processes with the same node id.
    pub(super) instance: u64,
    /// TCP port of the lobby; 0 if the lobby does not listen on this link.
    pub(super) port: u16,
    /// Interface index of the sender, by which a node recognises its own beacon.
    pub(super) index: u32,
    /// Asks other nodes to announce themselves at once.
    pub(super) is_query: bool,
}

impl Beacon {
    pub(super) fn encode(&self) -> Vec<u8> {
        let Self { node, instance, port, index, is_query } = self;
        let fields = format!("{}{instance:016x}{port:04x}{index:08x}", u8::from(*is_query));
        let node = node.to_string();
        let (first, second) = node.split_at(ID_LABEL_LEN);

        // A DNS name is a sequence of length-prefixed labels, and ends with an empty label.
        let mut bytes = HEADER.to_vec();
        for label in [fields.as_str(), first, second].into_iter().chain(SUFFIX) {
            bytes.push(u8::try_from(label.len()).unwrap_or_default());
            bytes.extend(label.as_bytes());
        }
        bytes.push(0);
        bytes.extend(QUESTION);

        bytes
    }

    /// Parses a beacon; `None` for any other datagram.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let rest = bytes.strip_circumfix(&HEADER, &QUESTION)?;
        let (fields, rest) = split_label(rest)?;
        let (first, rest) = split_label(rest)?;
        let (second, mut rest) = split_label(rest)?;

        for expected in SUFFIX {
            let (suffix_label, after) = split_label(rest)?;
            if suffix_label != expected {
                return None;
            }
            rest = after;
        }
        // Only the empty label that ends the name may be left.
        if rest != [0] || fields.len() != FIELDS_LABEL_LEN {
            return None;
        }

        // See `FIELDS_LABEL_LEN` for the layout of `fields`.
        Some(Self {
            node: format!("{first}{second}").parse().ok()?,
            instance: u64::from_str_radix(fields.get(1..17)?, 16).ok()?,
            port: u16::from_str_radix(fields.get(17..21)?, 16).ok()?,
            index: u32::from_str_radix(fields.get(21..)?, 16).ok()?,
            is_query: fields.starts_with('1'),
        })
    }
}

/// Splits the first label off a name.
fn split_label(bytes: &[u8]) -> Option<(&str, &[u8])> {
    let (length, rest) = bytes.split_first()?;
    let (label, rest) = rest.split_at_checked(usize::from(*length))?;
    Some((std::str::from_utf8(label).ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEACON: Beacon =
        Beacon { node: NodeId([7; 32]), instance: 0xfeed, port: 4_700, index: 3, is_query: true };

    #[test]
    fn beacon_round_trips() {
        for beacon in [BEACON, Beacon { is_query: false, port: 0, index: u32::MAX, ..BEACON }] {
            assert_eq!(Beacon::decode(&beacon.encode()), Some(beacon));
        }
    }

    #[test]
    fn other_datagrams_are_no_beacons() {
        let bytes = BEACON.encode();
        let suffix_start = HEADER.len() + 1 + FIELDS_LABEL_LEN + 2 * (1 + ID_LABEL_LEN);

        for length in 0..bytes.len() {
            assert_eq!(Beacon::decode(&bytes[..length]), None, "{length}");
        }
        for index in 0..bytes.len() {
            let mut corrupted = bytes.clone();
            corrupted[index] = 0xff;
            // No corrupt input may cause a panic, and one with a corrupt suffix must be rejected.
            let result = Beacon::decode(&corrupted);
            assert!(index < suffix_start || result.is_none(), "{index}");
        }
    }
}
