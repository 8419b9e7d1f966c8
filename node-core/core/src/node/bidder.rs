//! Default bidder: ask of this node for auctioned work.

use covey_state::balancer::NodeLoad;
use covey_types::credits::Ask;

/// Returns the ask of a node with this load for a second of an agent's work. `idle` is the ask of
/// an idle node, in thousandths of a credit; returns `None` if it is zero.
///
/// Full CPU load doubles the ask, and full memory adds half. The rule is mild, because the slowdown
/// of a busy node is measured with its agents and already raises their price. The ask only has to
/// distinguish nodes with equally fast agents.
pub(super) fn ask(idle: u32, node_load: NodeLoad) -> Option<Ask> {
    let percent = 100 + u64::from(node_load.cpu_percent) + u64::from(node_load.memory_percent) / 2;
    let asked = u64::from(idle) * percent / 100;
    Ask::new(u32::try_from(asked).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busier_node_asks_a_higher_price() {
        let asks = |idle, cpu_percent, memory_percent| {
            ask(idle, NodeLoad { cpu_percent, memory_percent }).map(Ask::get)
        };

        assert_eq!(asks(1_000, 0, 0), Some(1_000));
        assert_eq!(asks(1_000, 50, 0), Some(1_500));
        assert_eq!(asks(1_000, 100, 100), Some(2_500));
        assert_eq!(asks(0, 100, 100), None, "it takes no work");
        assert_eq!(asks(u32::MAX, 100, 0), Some(u32::MAX));
    }
}
