//! The doctor's command: the checks of the node, and the lookup of the domain's DNS record.

use super::{ApiResult, Control, RunDoctor};
use crate::observe::doctor::{CheckView, DoctorReport};

pub(super) async fn run(control: &Control, _: RunDoctor) -> ApiResult<DoctorReport> {
    // Each of the two may wait seconds for the network.
    let (report, record) = tokio::join!(Box::pin(control.node.doctor()), record_check(control));
    Ok(report?.with_checks(record?))
}

async fn record_check(control: &Control) -> ApiResult<Option<CheckView>> {
    let Some(domain) = control.node.parts.domain.get() else {
        return Ok(None);
    };
    Ok(domain.doctor_check().await?)
}
