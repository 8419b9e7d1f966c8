//! Reads the links between members.

use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, present, query_nodes};
use crate::{
    control::ListLinks,
    observe::monitor::{MemberLink, MetricAnswer, MetricQuestion},
};

/// Links of a member, as the member measures them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NodeLinks {
    pub node: NodeId,
    /// Links to all other members.
    pub links: Vec<MemberLink>,
}

pub(crate) async fn links(control: &Control, _: ListLinks) -> ApiResult<Vec<NodeLinks>> {
    let nodes: Vec<NodeId> = present(control).await?.into_iter().map(|(node, _)| node).collect();
    let answers = query_nodes(control, &nodes, &MetricQuestion::Links).await?;
    let links = |(node, answer): (NodeId, Option<MetricAnswer>)| {
        let Some(MetricAnswer::Links(links)) = answer else { return None };
        Some(NodeLinks { node, links })
    };
    Ok(answers.into_iter().filter_map(links).collect())
}
