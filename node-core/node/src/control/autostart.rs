//! Commands about the start of Covey with its computer.

use std::sync::Arc;

use covey_os::task::spawn_blocking;
use covey_types::NodeId;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, metrics::query_live_members, requests::requests_with};
use crate::observe::autostart::{AutostartQuery, AutostartState};

requests_with! {
    {}
    /// Lists how Covey starts on each computer that answers.
    ListAutostart
    /// Installs the service that starts Covey on this computer. The running node is not affected.
    EnableAutostart
}

/// Way in which Covey starts on one computer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AutostartView {
    pub node: NodeId,
    pub state: AutostartState,
}

pub(super) async fn list(control: &Control, _: ListAutostart) -> ApiResult<Vec<AutostartView>> {
    let responses = query_live_members(control, &AutostartQuery).await?;
    let views = responses
        .into_iter()
        .filter_map(|(node, state)| Some(AutostartView { node, state: state? }));
    Ok(views.collect())
}

pub(super) async fn enable(control: &Control, _: EnableAutostart) -> ApiResult<()> {
    let slot = Arc::clone(&control.node.parts.autostart);
    let outcome = spawn_blocking(move || match slot.get().map(|entry| (entry, entry.state())) {
        Some((entry, AutostartState::Off)) => entry.enable(),
        Some((_, AutostartState::Boot | AutostartState::Login)) => Ok(()),
        _ => Err("Covey cannot set up its own start on this computer".to_owned()),
    });

    let outcome = outcome.await.map_err(|_panic| ErrorCode::NoAnswer)?;
    outcome.map_err(|reason| ErrorCode::Unavailable { reason }.into())
}
