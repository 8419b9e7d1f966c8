//! Check of the addresses at which devices reach agents, from the reports of all members.

use covey_node_logic::Node;
use covey_types::alert::{ProblemSeverity, Subject};

use super::{CheckKind, CheckView, Verdict};

/// Repeats the problems of paths, also dismissed ones. Returns `None` if no path was checked.
pub(crate) fn check_services(node: &Node) -> Option<CheckView> {
    let check = |verdict, title| CheckView::new(CheckKind::Services, verdict, title);

    let problems = node.path_problems();
    if !problems.is_empty() {
        let is_outage = problems.iter().any(|it| it.severity == ProblemSeverity::Critical);
        let verdict = if is_outage { Verdict::Fail } else { Verdict::Warn };
        let fixes: Vec<&str> = problems.iter().map(|it| it.detail.as_str()).collect();
        return Some(
            check(verdict, "Devices can't reach a service at one of its addresses")
                .with_evidence(problems.iter().map(|it| format!("{}.", it.text)))
                .with_fix(fixes.join(" ")),
        );
    }

    let reached: Vec<String> = node
        .path_reports()
        .filter(|(_, report)| report.is_reached)
        .map(|(member, _)| node.subject_name(&Subject::Node(member)))
        .map(|name| format!("Another computer has connected to a service on {name}."))
        .collect();
    (!reached.is_empty()).then(|| {
        check(Verdict::Ok, "Your services are reachable over the network").with_evidence(reached)
    })
}
