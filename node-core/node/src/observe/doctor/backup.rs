//! Check of the backup, so that `covey doctor` does not report "all is well" while backups fail.

use covey_node_logic::problems::Remedy;

use super::{CheckKind, CheckView, DoctorFacts, Verdict};

/// Repeats the open problems of the backup; `None` if there are none.
pub(super) fn problems(facts: &DoctorFacts<'_>) -> Option<CheckView> {
    let mut evidence = Vec::new();
    for problem in facts.views.status.all_problems() {
        let is_about_backup = problem.remedies.contains(&Remedy::view_backup());
        if is_about_backup && !problem.is_notice() {
            evidence.push(format!("{}. {}", problem.text, problem.detail));
        }
    }
    if evidence.is_empty() {
        return None;
    }

    let check = CheckView::new(CheckKind::Backup, Verdict::Warn, "The backup needs attention");
    Some(
        check
            .with_evidence(evidence)
            .with_fix("Open the Backup page, or run `covey backup`."),
    )
}
