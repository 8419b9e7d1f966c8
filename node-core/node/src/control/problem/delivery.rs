//! Command that sends a test notification to each alert destination.

use covey_os::clock;
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    control::{ApiResult, Control, TestAlertTargets},
    notifications::{OutgoingMessage, deliver},
};

/// Outcome of the test notification for one destination.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AlertTargetOutcome {
    pub target: String,
    /// Reason for the failure; `None` if the destination confirmed the test.
    pub error: Option<String>,
}

pub(crate) async fn test(
    control: &Control,
    _: TestAlertTargets,
) -> ApiResult<Vec<AlertTargetOutcome>> {
    let name = control.view_now().await?.status.name.clone();
    let message = &OutgoingMessage::test(clock::wall(), &name);

    let values = control.node.settings().values();
    let mail_server = &values.mail_server;
    let requests = control.caller.messages().request_queue();

    let deliveries = values.alert_targets.as_slice().iter().map(|target| async move {
        let result = deliver(requests, target, mail_server, message).await;
        AlertTargetOutcome {
            target: target.to_string(),
            error: result.err().map(|error| error.to_string()),
        }
    });
    Ok(join_all(deliveries).await)
}
