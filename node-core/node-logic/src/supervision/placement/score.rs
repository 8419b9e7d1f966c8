//! Weighted rendezvous hashing.
//!
//! Every pair of agent and node has a score, and the highest score wins (Thaler and Ravishankar,
//! *Using Name-Based Mappings to Increase Hit Rates*, IEEE/ACM `ToN` 1998). A node that joins or
//! leaves moves only the agents that it wins or held. Weights follow the logarithmic method of
//! Schindelhauer and Schomaker, *Weighted Distributed Hash Tables*, SPAA 2005: with a uniform hash
//! *u* in (0, 1] and a weight *w*, the least -log *u* / *w* wins with a probability proportional to
//! *w*. A node therefore costs one hash regardless of its weight, and a changed weight moves agents
//! only to or from that node.

use covey_types::{ids::NodeId, node_summary::NodeSummary};

/// Fractional binary digits of a logarithm: with five integral digits, a logarithm fills a `u32`.
const FRACTION_BITS: u32 = 27;

/// Returns the score of `name` on a node with a weight; integer arithmetic yields the same result
/// on all nodes.
#[must_use]
pub fn score(name: &str, node: NodeId, weight: u8) -> u32 {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&node.0);
    hasher.update(name.as_bytes());
    let mut hash_bytes = [0; 4];
    hasher.finalize_xof().fill(&mut hash_bytes);
    let hash = u32::from_le_bytes(hash_bytes);

    // The least penalty wins, so it is subtracted to make the highest score win.
    let log = u64::from(negative_log2(hash));
    let penalty = log * u64::from(NodeSummary::DEFAULT_WEIGHT) / u64::from(weight.max(1));
    u32::MAX - u32::try_from(penalty).unwrap_or(u32::MAX)
}

/// Returns the steward of `key`: the one node among `eligible` that makes the decisions about it.
///
/// Nodes with the same view select the same steward. Weights are ignored: they determine the number
/// of agents per node, not the number of decisions.
#[must_use]
pub fn steward(key: &str, eligible: impl IntoIterator<Item = NodeId>) -> Option<NodeId> {
    eligible
        .into_iter()
        .max_by_key(|&node| (score(key, node, NodeSummary::DEFAULT_WEIGHT), node))
}

/// Returns -log2((`hash` + 1) / 2^32) with [`FRACTION_BITS`] fractional bits, computed bit by bit
/// (Turner, *A Fast Binary Logarithm Algorithm*, IEEE Signal Processing Magazine 2010).
fn negative_log2(hash: u32) -> u32 {
    let number = u64::from(hash) + 1;
    let integer_part = number.ilog2();

    // The mantissa is `number` scaled into [1, 2), with 31 fractional binary digits.
    let mut mantissa = if integer_part > 31 {
        number >> (integer_part - 31)
    } else {
        number << (31 - integer_part)
    };

    // Squaring the mantissa doubles its logarithm. If the square reaches 2, the next digit is 1,
    // and halving brings the mantissa back into its range.
    let mut log = u64::from(integer_part);
    for _ in 0..FRACTION_BITS {
        mantissa = (mantissa * mantissa) >> 31;
        let digit = mantissa >> 32;
        mantissa >>= digit;
        log = log << 1 | digit;
    }

    // For a hash of 0 the result is 32, which exceeds `u32::MAX` by one and saturates.
    let max_log = 32_u64 << FRACTION_BITS;
    u32::try_from(max_log - log).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests {
    use super::negative_log2;

    #[test]
    fn integer_logarithm_matches_floating_point() {
        for hash in [0, 1, 2, 3, 1_000, 1 << 20, (1 << 31) - 1, 3_000_000_000, u32::MAX - 1] {
            let exact = 32.0 - (f64::from(hash) + 1.0).log2();
            let actual = f64::from(negative_log2(hash)) / f64::from(1 << 27);
            assert!((exact - actual).abs() < 1e-6, "{hash}: {actual}, not {exact}");
        }
        assert_eq!(negative_log2(u32::MAX), 0);
    }
}
