//! Commands about the distribution of tasks to agents.

use covey_cluster_logic::tasks::{BalancerView, PreviewView, Queue, StrategyKind, Tasks};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::control::{ApiResult, Control, GetBalancer, dispatch::up_to};

/// Simulates the distribution of a burst of tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PreviewBalancer {
    /// Capabilities that the tasks require.
    pub capabilities: Vec<String>,
    /// Strategy to compare with the current strategy.
    pub strategy: StrategyKind,
    /// Number of tasks: default 100, at most 10,000.
    pub burst: Option<u32>,
}

/// Sets the strategy that distributes tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SetBalancer {
    /// Queue: capabilities joined by `+`; default: all queues without a separate strategy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional, type = "string")]
    pub queue: Option<Queue>,
    /// New strategy; if omitted, the queue goes back to the default strategy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strategy: Option<StrategyKind>,
}

pub(crate) async fn balancer(control: &Control, _: GetBalancer) -> ApiResult<BalancerView> {
    control.node.primitives().wait_for_group().await?;
    Ok(control.caller.task_client.balancer_view().await?)
}

/// Returns the result of the current strategy, then of the requested strategy.
pub(crate) async fn preview(
    control: &Control,
    request: PreviewBalancer,
) -> ApiResult<Vec<PreviewView>> {
    /// Default number of tasks.
    const DEFAULT_BURST: u32 = 100;

    let PreviewBalancer { capabilities, strategy, burst } = request;
    let burst = up_to("burst", burst.unwrap_or(DEFAULT_BURST), Tasks::MAX_BURST)?;
    let queue = super::queue(&capabilities)?;

    let current_strategy = None;
    let strategies = vec![current_strategy, Some(strategy)];
    Ok(control.caller.task_client.preview(queue, strategies, burst).await?)
}

pub(crate) async fn set(control: &Control, request: SetBalancer) -> ApiResult<()> {
    let SetBalancer { queue, strategy } = request;
    Ok(control.caller.task_client.set_strategy(queue, strategy).await?)
}
