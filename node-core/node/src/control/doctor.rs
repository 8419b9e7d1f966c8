//! The doctor's command: the checks of the node, and the lookup of the domain's DNS record.

use covey_node_logic::Node;

use super::{ApiResult, CheckDomain, Control, DomainCheck, RecordState, RunDoctor, domain};
use crate::observe::doctor::{CheckKind, CheckView, DoctorReport, Verdict};

pub(super) async fn run(control: &Control, _: RunDoctor) -> ApiResult<DoctorReport> {
    // Each of the two may wait seconds for the network.
    let (report, record) = tokio::join!(Box::pin(control.node.doctor()), look_up_record(control));
    Ok(report?.with_checks(record?.map(record_check)))
}

/// Returns `None` without a domain, and away from home, where another router would be judged.
async fn look_up_record(control: &Control) -> ApiResult<Option<DomainCheck>> {
    let applies = |node: &Node| node.domain_settings().is_some() && !node.is_away();
    if !control.node.read(applies).await? {
        return Ok(None);
    }

    domain::check(control, CheckDomain {}).await.map(Some)
}

fn record_check(lookup: DomainCheck) -> CheckView {
    let (verdict, title) = match lookup.state {
        RecordState::Correct => (Verdict::Ok, "Your domain points to the cluster's address"),
        RecordState::NoAddress => (Verdict::Fail, "Your domain needs an address for the cluster"),
        RecordState::Missing => (Verdict::Fail, "The DNS record of your domain is missing"),
        RecordState::Wrong => (Verdict::Fail, "Your domain points to another address"),
        RecordState::Filtered => (Verdict::Fail, "DNS rebind protection blocks your domain"),
        RecordState::Unknown => (Verdict::Unknown, "The DNS record couldn't be checked"),
    };

    let check = CheckView::new(CheckKind::DnsRecord, verdict, title);
    if verdict == Verdict::Fail {
        check.with_fix(lookup.text)
    } else {
        check.with_evidence([lookup.text])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filtered_record_fails_the_report_and_a_silent_server_does_not() {
        for (state, verdict) in
            [(RecordState::Filtered, Verdict::Fail), (RecordState::Unknown, Verdict::Ok)]
        {
            let lookup =
                DomainCheck { record: String::new(), address: None, state, text: String::new() };
            let report =
                DoctorReport { verdict: Verdict::Ok, checks: Vec::new(), sources: Vec::new() };

            assert_eq!(report.with_checks([record_check(lookup)]).verdict, verdict);
        }
    }
}
