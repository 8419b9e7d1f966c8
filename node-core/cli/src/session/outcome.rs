//! Exit code of a command that has waited for a session: 0 only if a script may continue.

use covey_cluster_logic::sessions::{ParticipantKind, SessionEnd, SessionView};
use serde_json::Value;

use crate::{CliError, CliResult};

const APPROVALS: [&str; 2] = ["approve", "yes"];
const REJECTIONS: [&str; 2] = ["reject", "no"];

/// Returns an error unless the session has ended with a decision that lets a script continue.
pub(super) fn check_result(view: &SessionView) -> CliResult<()> {
    let options: Vec<&str> = view.tally.rows.iter().map(|row| row.label.as_str()).collect();
    check_end(view.row.id, view.end.as_ref(), has_people(view).then_some(options.as_slice()))
}

pub(super) fn has_people(view: &SessionView) -> bool {
    let mut participants = view.participants.iter();
    participants.any(|participant| matches!(participant.kind, Some(ParticipantKind::Person { .. })))
}

/// Returns `true` for an answer such as "reject" or "No, wait".
pub(crate) fn is_rejection(answer: &str) -> bool {
    answer.split([',', '.', '!', ':']).next().is_some_and(|start| is_one_of(start, REJECTIONS))
}

/// `people_options` has the options of a vote with people; it is `None` without people.
fn check_end(
    session: u64,
    end: Option<&SessionEnd>,
    people_options: Option<&[&str]>,
) -> CliResult<()> {
    match end {
        None => Err(CliError::TimedOut(format!("session {session} has not ended in time"))),
        Some(SessionEnd::Finished { settled: true, result, .. })
            if is_consent(result, people_options) =>
        {
            Ok(())
        }
        Some(_) => Err(CliError::Exit(1)),
    }
}

fn is_consent(result: &str, people_options: Option<&[&str]>) -> bool {
    let result: Value = serde_json::from_str(result).unwrap_or_default();
    let field = |name: &str| result.get(name).and_then(Value::as_str);
    let Some(options) = people_options else { return !field("winner").is_some_and(is_rejection) };
    let Some(winner) = field("winner") else { return !field("text").is_some_and(is_rejection) };

    // People may refuse in any words, such as "abort" or "later", so only one option is consent.
    let approval = options.iter().find(|option| is_one_of(option, APPROVALS));
    approval.or_else(|| options.iter().find(|option| !is_rejection(option))) == Some(&winner)
}

fn is_one_of(answer: &str, words: [&str; 2]) -> bool {
    words.iter().any(|word| answer.trim_end_matches(['.', '!']).eq_ignore_ascii_case(word))
}

#[cfg(test)]
mod tests {
    use std::process::ExitCode;

    use serde_json::json;

    use super::*;

    #[test]
    fn waiting_for_a_session_that_still_runs_fails() {
        let error = check_end(7, None, None).unwrap_err();

        assert_eq!(error.exit_code(), ExitCode::from(4));
    }

    #[test]
    fn only_a_decision_other_than_a_rejection_is_a_success() {
        let code =
            |end: SessionEnd| check_end(7, Some(&end), None).err().map(|error| error.exit_code());
        let finished = |settled, result: &str| SessionEnd::Finished {
            settled,
            summary: String::new(),
            result: result.to_owned(),
        };

        assert_eq!(code(finished(true, r#"{"winner":"approve"}"#)), None);
        assert_eq!(code(finished(true, r#"{"winner":"reject"}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(finished(true, r#"{"winner":"No"}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(finished(false, r#"{"winner":null}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(SessionEnd::Expired), Some(ExitCode::FAILURE));
        assert_eq!(code(SessionEnd::Unanswered), Some(ExitCode::FAILURE));
    }

    #[test]
    fn people_consent_by_only_one_option() {
        let consents = |options: [&str; 3]| {
            options
                .map(|winner| is_consent(&json!({ "winner": winner }).to_string(), Some(&options)))
        };

        assert_eq!(consents(["merge", "abort", "later"]), [true, false, false]);
        assert_eq!(consents(["later", "Yes", "no"]), [false, true, false]);
        assert_eq!(consents(["no", "go", "later"]), [false, true, false]);
        assert!(!is_consent(r#"{"text":"No."}"#, Some(&[])));
        assert!(!is_consent(r#"{"text":"No, wait"}"#, Some(&[])));
    }
}
