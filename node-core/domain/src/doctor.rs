//! The doctor's check of the domain's DNS record.

use covey_node::{
    base::requests::AskError,
    observe::doctor::{CheckKind, CheckView, Verdict},
};
use covey_node_logic::Node;

use crate::record::{DomainCheck, RecordMonitor, RecordState};

/// Returns `None` without a domain, and away from home, where another router would be judged.
pub(crate) async fn check(record: &RecordMonitor) -> Result<Option<CheckView>, AskError> {
    let at_home = |node: &Node| node.domain_settings().filter(|_| !node.is_away());
    let Some(settings) = record.requests.read(at_home).await? else {
        return Ok(None);
    };

    Ok(Some(record_check(record.check(&settings).await?)))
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
    use covey_node::observe::doctor::DoctorReport;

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
