//! Decides the exit code of a command that has waited for a session.
//!
//! Scripts use a session as a gate before their next step. The exit code is therefore 0 only if
//! the session has reached a result, and that result counts as consent.

use covey_cluster_logic::sessions::{ParticipantKind, SessionEnd, SessionView};
use serde_json::Value;

use crate::{CliError, CliResult};

const APPROVALS: [&str; 2] = ["approve", "yes"];
const REJECTIONS: [&str; 2] = ["reject", "no"];

/// Returns an error unless the session has ended with a decision that lets a script continue.
pub(super) fn check_result(view: &SessionView) -> CliResult<()> {
    let options: Vec<&str> = view.tally.rows.iter().map(|row| row.label.as_str()).collect();
    let options_for_people = if has_people(view) {
        Some(options.as_slice())
    } else {
        None
    };
    check_end(view.row.id, view.end.as_ref(), options_for_people)
}

/// Whether any participant is a person, rather than an agent or a model.
pub(super) fn has_people(view: &SessionView) -> bool {
    view.participants
        .iter()
        .any(|participant| matches!(participant.kind, Some(ParticipantKind::Person { .. })))
}

/// Returns `true` for an answer such as "reject" or "No, wait".
pub(crate) fn is_rejection(answer: &str) -> bool {
    let first_clause = answer.split([',', '.', '!', ':']).next().unwrap_or_default();
    is_one_of(first_clause, REJECTIONS)
}

/// Turns the end of a session into the result of the command.
///
/// `options_for_people` lists the options of the vote if people take part, and is `None` otherwise.
fn check_end(
    session: u64,
    end: Option<&SessionEnd>,
    options_for_people: Option<&[&str]>,
) -> CliResult<()> {
    match end {
        None => Err(CliError::TimedOut(format!("session {session} has not ended in time"))),
        Some(SessionEnd::Finished { settled: true, result, .. })
            if is_consent(result, options_for_people) =>
        {
            Ok(())
        }
        Some(_) => Err(CliError::Exit(1)),
    }
}

/// Returns `true` if `result`, the JSON result of a session, lets a script continue.
fn is_consent(result: &str, options_for_people: Option<&[&str]>) -> bool {
    let result: Value = serde_json::from_str(result).unwrap_or_default();
    let winner = result.get("winner").and_then(Value::as_str);

    // Among agents and models, everything but an explicit rejection is consent.
    let Some(options) = options_for_people else {
        return !winner.is_some_and(is_rejection);
    };

    // A protocol without a winning option may have a written answer instead.
    let Some(winner) = winner else {
        let text = result.get("text").and_then(Value::as_str);
        return !text.is_some_and(is_rejection);
    };

    // The options that people get may say no in any words, such as "abort" or "later", which we
    // cannot recognize. So only one option counts as consent: "approve" or "yes" if it is offered,
    // and otherwise the first option that is not a plain rejection.
    let consenting_option = options
        .iter()
        .find(|option| is_one_of(option, APPROVALS))
        .or_else(|| options.iter().find(|option| !is_rejection(option)));
    consenting_option == Some(&winner)
}

fn is_one_of(answer: &str, words: [&str; 2]) -> bool {
    words
        .iter()
        .any(|word| answer.trim_end_matches(['.', '!']).eq_ignore_ascii_case(word))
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
