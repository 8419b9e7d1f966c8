//! Command that lists the mounts of a stack, with their classes and their protection.
//!
//! A *stack* is an agent that consists of containers, and its mounts are their volumes and bound
//! folders. The *class* of a mount decides whether Covey protects its files with snapshots.

use covey_types::{Name, agent::Runtime};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode};
use crate::operations::data::protection;
pub use crate::operations::data::protection::MountView;

/// Lists the mounts of a stack with their protection; none for other agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListMounts {
    pub name: Name,
}

pub(super) async fn list(control: &Control, request: ListMounts) -> ApiResult<Vec<MountView>> {
    let wanted = request.name.clone();
    let Some(spec) = control.node.read(move |node| node.spec(&wanted).cloned()).await? else {
        return Err(ErrorCode::UnknownAgent { name: request.name }.into());
    };
    let Runtime::Project(project) = &spec.runtime else {
        return Ok(Vec::new());
    };

    Ok(protection::mounts(&control.node, &request.name, project).await?)
}
