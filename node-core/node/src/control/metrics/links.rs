//! Reads the links between members.

use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, query_live_members};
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

/// Asks every member that is up for its links, and leaves out the members that do not respond.
pub(crate) async fn links(control: &Control, _: ListLinks) -> ApiResult<Vec<NodeLinks>> {
    let mut rows = Vec::new();
    for (node, response) in query_live_members(control, &LinksQuery).await? {
        if let Some(links) = response {
            rows.push(NodeLinks { node, links });
        }
    }

    Ok(rows)
}
