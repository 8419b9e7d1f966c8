//! The price that this node asks for work that is auctioned.

use covey_cluster_logic::tasks::NodeLoad;
use covey_types::credits::Ask;

/// Returns the ask, the price of a node with this load for one second of an agent's work.
/// `idle_ask` is the ask of an idle node, in thousandths of a credit; returns `None` if it is zero.
///
/// Full CPU load adds 100% to the ask, and full memory adds 50%. These surcharges can be small:
/// agents on a busy node are measured to be slower, which already makes their work cost more. The
/// ask only has to distinguish nodes whose agents are equally fast.
pub(super) fn ask(idle_ask: u32, node_load: NodeLoad) -> Option<Ask> {
    let percent = 100 + u64::from(node_load.cpu_percent) + u64::from(node_load.memory_percent) / 2;
    let price = u64::from(idle_ask) * percent / 100;
    Ask::new(u32::try_from(price).unwrap_or(u32::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busier_node_asks_a_higher_price() {
        let ask_at = |idle_ask, cpu_percent, memory_percent| {
            ask(idle_ask, NodeLoad { cpu_percent, memory_percent }).map(Ask::get)
        };

        assert_eq!(ask_at(1_000, 0, 0), Some(1_000));
        assert_eq!(ask_at(1_000, 50, 0), Some(1_500));
        assert_eq!(ask_at(1_000, 100, 100), Some(2_500));
        assert_eq!(ask_at(0, 100, 100), None, "the node accepts no work");
        assert_eq!(ask_at(u32::MAX, 100, 0), Some(u32::MAX));
    }
}
