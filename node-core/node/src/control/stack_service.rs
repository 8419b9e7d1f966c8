//! Commands for one service of a stack.

use covey_runner::StartOccasion;
use covey_types::{Name, agent::ServiceAction};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, agent::query_host};
use crate::{preflight::PreflightQuery, stack_services::ServiceActionQuery};

/// Starts, stops or restarts one service of a running stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ActOnService {
    /// Name of the stack.
    pub name: Name,
    pub service: String,
    pub action: ServiceAction,
}

pub(super) async fn act(control: &Control, request: ActOnService) -> ApiResult<()> {
    let ActOnService { name, service, action } = request;
    if action == ServiceAction::Restart {
        // The container stays, and has its secrets already.
        let query = PreflightQuery::new(&name, StartOccasion::Restart).with_own_secrets(true);
        control.node.check_start(query, None).await?;
    }

    let query = ServiceActionQuery { stack: name.clone(), service, action };

    let result = query_host(control, &name, &query).await?;
    result.map_err(|reason| ApiError {
        what: "The command has failed.".into(),
        next: format!("The page of the stack and `covey show {name}` list its services.").into(),
        ..ErrorCode::Unavailable { reason }.into()
    })
}
