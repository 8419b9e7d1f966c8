//! Encoding of a beacon as a multicast DNS question (RFC 1035, section 4; RFC 6762).

use covey_types::NodeId;

/// Maximum length of a beacon datagram, in bytes.
pub(super) const MAX_LEN: usize = 512;
/// Labels at the end of the name.
const SUFFIX: [&str; 3] = ["_covey-beacon", "_udp", "local"];
/// Header of a query with a single question and no recursion.
const HEADER: [u8; 12] = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
/// Question type TXT, class IN.
const QUESTION: [u8; 4] = [0, 16, 0, 1];
/// Hexadecimal digits of the node id per label: half of the id, as a label has at most 63
/// characters.
const HALF: usize = 32;
/// Length of the first label.
const PLACE: usize = 29;

/// Announcement of a node on one link.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Beacon {
    /// Node id, unproven until a handshake.
    pub(super) node: NodeId,
    /// Number of the process instance.
    pub(super) instance: u64,
    /// TCP port of the lobby; 0 if the lobby does not listen on this link.
    pub(super) port: u16,
    /// Interface index of the sender, by which a node recognises its own beacon.
    pub(super) index: u32,
    /// Asks other nodes to announce themselves at once.
    pub(super) is_query: bool,
}

impl Beacon {
    pub(super) fn write(&self) -> Vec<u8> {
        let Self { node, instance, port, index, is_query: asks } = self;
        let place = format!("{}{instance:016x}{port:04x}{index:08x}", u8::from(*asks));
        let node = node.to_string();
        let (first, second) = node.split_at(HALF);
        let mut bytes = HEADER.to_vec();
        for label in [place.as_str(), first, second].into_iter().chain(SUFFIX) {
            bytes.push(u8::try_from(label.len()).unwrap_or_default());
            bytes.extend(label.as_bytes());
        }
        bytes.push(0);
        bytes.extend(QUESTION);
        bytes
    }

    /// Parses a beacon; `None` for any other datagram.
    pub(super) fn read(bytes: &[u8]) -> Option<Self> {
        let rest = bytes.strip_prefix(&HEADER)?.strip_suffix(&QUESTION)?;
        let (place, rest) = label(rest)?;
        let (first, rest) = label(rest)?;
        let (second, mut rest) = label(rest)?;
        for expected in SUFFIX {
            let (found, after) = label(rest)?;
            if found != expected {
                return None;
            }
            rest = after;
        }
        if rest != [0] || place.len() != PLACE {
            return None;
        }
        Some(Self {
            node: format!("{first}{second}").parse().ok()?,
            instance: u64::from_str_radix(place.get(1..17)?, 16).ok()?,
            port: u16::from_str_radix(place.get(17..21)?, 16).ok()?,
            index: u32::from_str_radix(place.get(21..)?, 16).ok()?,
            is_query: place.starts_with('1'),
        })
    }
}

/// Splits the first label off a name.
fn label(bytes: &[u8]) -> Option<(&str, &[u8])> {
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
            assert_eq!(Beacon::read(&beacon.write()), Some(beacon));
        }
    }

    #[test]
    fn other_datagrams_are_no_beacons() {
        let whole = BEACON.write();
        let name = HEADER.len() + 1 + PLACE + 2 * (1 + HALF);

        for length in 0..whole.len() {
            assert_eq!(Beacon::read(&whole[..length]), None, "{length}");
        }
        for place in 0..whole.len() {
            let mut broken = whole.clone();
            broken[place] = 0xff;
            // No truncated input may panic. The end of the name is required.
            let read = Beacon::read(&broken);
            assert!(place < name || read.is_none(), "{place}");
        }
    }
}
