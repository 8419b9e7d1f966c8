//! The doctor's command: the checks of the node, of the domain's DNS record, and of the engine.

use super::{ApiResult, Control, RunDoctor};
use crate::observe::doctor::{CheckView, DoctorReport, check_engine};

pub(super) async fn run(control: &Control, _: RunDoctor) -> ApiResult<DoctorReport> {
    // Each of the three may wait seconds for a response.
    let (report, record, engine) = tokio::join!(
        Box::pin(control.node.doctor()),
        record_check(control),
        Box::pin(covey_runner::engine_report()),
    );
    Ok(report?.with_checks(record?).with_checks(check_engine(engine)))
}

async fn record_check(control: &Control) -> ApiResult<Option<CheckView>> {
    let Some(domain) = control.node.parts.domain.get() else {
        return Ok(None);
    };
    Ok(domain.doctor_check().await?)
}
