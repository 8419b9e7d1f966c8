//! Lists the containers that Covey does not run, with their current load.

use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, live_members};
pub use crate::observe::metrics::ContainerGroup;
use crate::observe::metrics::{ContainerList, MetricQuery, MetricResponse};

/// Reads the Compose projects and single containers that Covey does not run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListContainers {
    /// Member to read; default: all members that are up.
    pub node: Option<NodeId>,
}

/// Containers of a member that has replied. A member without a container engine has none.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct ComputerContainers {
    pub node: NodeId,
    /// Groups that run, by falling memory, followed by the stopped ones.
    pub groups: Vec<ContainerGroup>,
    /// Number of further groups.
    pub omitted: u32,
}

pub(crate) async fn list_containers(
    control: &Control,
    request: ListContainers,
) -> ApiResult<Vec<ComputerContainers>> {
    let mut nodes = live_members(control).await?;
    nodes.retain(|node| request.node.is_none_or(|chosen| chosen == *node));

    let rpc = &control.node.parts.rpc;
    let mut computers = Vec::new();
    for (node, response) in rpc.query_all(&nodes, &MetricQuery::Containers).await {
        if let Some(MetricResponse::Containers(list)) = response {
            let ContainerList { groups, omitted } = list.checked();
            computers.push(ComputerContainers { node, groups, omitted });
        }
    }

    Ok(computers)
}
