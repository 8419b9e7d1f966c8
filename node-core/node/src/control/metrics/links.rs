//! Reads the links between members.

use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, query_present};
use crate::{
    control::ListLinks,
    observe::inspect::{LinksQuery, MemberLink},
};

/// Links of a member, as the member measures them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NodeLinks {
    pub node: NodeId,
    /// Links to all other members.
    pub links: Vec<MemberLink>,
}

pub(crate) async fn links(control: &Control, _: ListLinks) -> ApiResult<Vec<NodeLinks>> {
    let responses = query_present(control, &LinksQuery).await?.into_iter();
    Ok(responses.filter_map(|(node, links)| Some(NodeLinks { node, links: links? })).collect())
}
