//! Implements `covey session`.

use std::time::Duration;

use covey_node::control::{
    AnswerInSession, AssessParticipant, CancelSession, GetSession, ListProtocols, ListSessions,
    StartSession, WaitForSession,
};
use covey_state::sessions::{
    FailurePolicy, NoteKind, NoteView, ProtocolView, SessionEnd, SessionRow, SessionState,
    SessionView, TextResult,
};
use covey_types::event::Excerpt;
use serde_json::Value;

use super::{
    CliError, CliResult,
    args::{SessionArgs, SessionVerb},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Option of a vote that rejects the proposal.
const REJECT: &str = "reject";

pub(super) async fn run(client: &Client, out: &Out, verb: SessionVerb) -> CliResult<()> {
    match verb {
        SessionVerb::Start(args) => return start(client, out, *args).await,
        SessionVerb::Ls => client.show(out, &ListSessions {}, |rows| session_table(rows)).await?,
        SessionVerb::Show { session } => {
            let view = client.request(&GetSession { session }).await?;
            show(client, out, &view).await?;
        }
        SessionVerb::Wait { session, timeout } => {
            let request = WaitForSession { session, wait_ms: Some(text::millis(timeout)) };
            let view = client.request_within(&request, timeout + RESPONSE_TIMEOUT).await?;
            show(client, out, &view).await?;
            return check_result(session, view.end.as_ref());
        }
        SessionVerb::Say { session, agent, word } => {
            let agent = Some(agent);
            client.request(&AnswerInSession { session, round: None, agent, answer: word }).await?;
            out.done("message sent");
        }
        SessionVerb::Cancel { session, reason } => {
            client.request(&CancelSession { session, reason }).await?;
            out.done(&format!("cancelled session {session}"));
        }
        SessionVerb::Assess { session, agent, accuracy, efficiency } => {
            client.request(&AssessParticipant { session, agent, accuracy, efficiency }).await?;
            out.done("assessment recorded");
        }
        SessionVerb::Protocols => {
            let protocols = client.request(&ListProtocols {}).await?;
            out.result(&protocols, || {
                let texts: Vec<_> = protocols.iter().map(protocol_text).collect();
                texts.join("\n\n")
            });
        }
    }
    Ok(())
}

async fn start(client: &Client, out: &Out, args: SessionArgs) -> CliResult<()> {
    let on_failure = match (args.abort, args.spares.is_empty()) {
        (true, _) => FailurePolicy::Abort,
        (false, false) => FailurePolicy::Replace,
        (false, true) => FailurePolicy::Continue,
    };
    let request = StartSession {
        protocol: args.protocol,
        subject: args.about,
        options: args.options.into_iter().collect(),
        participants: args.with,
        capabilities: args.cap,
        spares: args.spares,
        answer_timeout_ms: args.answer.map(text::millis),
        timeout_ms: args.time.map(text::millis),
        quorum_percent: args.quorum,
        on_failure: Some(on_failure),
        max_messages: args.messages,
        priority: Some(args.priority),
        session: None,
        tags: args.tags,
        domain: args.domain,
        key: None,
        wait_ms: args.wait.map(text::millis),
    };
    let limit = args.wait.unwrap_or_default() + RESPONSE_TIMEOUT;
    let response = client.request_within(&request, limit).await?;
    let Some(view) = &response.view else {
        out.result(&response, || response.session.to_string());
        return Ok(());
    };
    show(client, out, view).await?;
    check_result(response.session, view.end.as_ref())
}

/// Returns an error unless the session has ended with a decision other than a rejection.
fn check_result(session: u64, end: Option<&SessionEnd>) -> CliResult<()> {
    let is_rejection = |result: &str| {
        let result: Value = serde_json::from_str(result).unwrap_or_default();
        result.get("winner").is_some_and(|winner| winner == REJECT)
    };
    match end {
        None => Err(CliError::TimedOut(format!("session {session} has not ended in time"))),
        Some(SessionEnd::Finished { settled: true, result, .. }) if !is_rejection(result) => Ok(()),
        Some(_) => Err(CliError::Exit(1)),
    }
}

async fn show(client: &Client, out: &Out, view: &SessionView) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    out.result(view, || text(view, &names));
    Ok(())
}

fn session_table(rows: &[SessionRow]) -> String {
    if rows.is_empty() {
        return "No sessions yet. Start one: covey session start --help".to_owned();
    }
    let row = |row: &SessionRow| {
        vec![
            row.id.to_string(),
            row.protocol.clone(),
            state_label(row.state).to_owned(),
            format!("{} of {}", row.answered, row.participants),
            text::span(Duration::from_millis(row.elapsed_ms)),
            row.subject.clone(),
            row.summary.clone(),
        ]
    };
    let rows: Vec<_> = rows.iter().map(row).collect();
    table(&["SESSION", "PROTOCOL", "STATE", "ANSWERED", ">DURATION", "SUBJECT", "RESULT"], &rows)
}

fn text(view: &SessionView, names: &NodeNameTable) -> String {
    let row = &view.row;
    let result = match row.summary.as_str() {
        "" => format!("in {}, {} of {} answered", row.phase, row.answered, row.participants),
        summary => summary.to_owned(),
    };
    let state = state_label(row.state);
    let headline = format!("session {} by {} is {state}: {result}", row.id, row.protocol);
    let tally =
        view.tally.rows.iter().map(|entry| {
            vec![entry.label.clone(), entry.amount.to_string(), entry.max.to_string()]
        });
    let tally: Vec<_> = tally.collect();
    let participants = view.participants.iter().map(|participant| {
        let node = participant.node.map_or_else(String::new, |node| names.of(node));
        vec![participant.agent.to_string(), node, participant.remark.clone()]
    });
    let participants: Vec<_> = participants.collect();
    let journal: Vec<_> = view.journal.iter().map(|note| journal_row(note, names)).collect();
    let unit = view.tally.unit.to_uppercase();
    let threshold_line = view.tally.threshold.as_ref();
    let threshold_line = threshold_line
        .map(|threshold| format!("\nrequired {}: {}", threshold.label, threshold.amount));
    [
        headline
            + &view.text.as_ref().map_or_else(String::new, |text| text_result_summary(view, text)),
        table(&["TALLY", ">", ">OF"], &tally) + &threshold_line.unwrap_or_default(),
        table(&["PARTICIPANT", "NODE", &unit], &participants),
        table(&[">AFTER", "ROUND", "EVENT", "AGENT", "RELAYED BY", "MESSAGE"], &journal),
    ]
    .join("\n\n")
}

/// Describes a written result: the text, objections, and the cost.
fn text_result_summary(view: &SessionView, result: &TextResult) -> String {
    let objections =
        result.dissent.iter().map(|(agent, text)| format!("\n{agent} objects: {text}"));
    let objections: String = objections.collect();
    let tokens = result.tokens.map_or_else(String::new, |tokens| format!(", {tokens} tokens"));
    let credits = result
        .cost_thousandths
        .map_or_else(String::new, |cost| format!(", {} credits", node::thousandths(cost)));
    let duration = text::span(Duration::from_millis(view.row.elapsed_ms));
    let cost = format!("{} messages{tokens}{credits}, {duration}", view.messages);
    format!("\n\n{}\n{objections}\ncost: {cost}", result.text)
}

fn journal_row(note: &NoteView, names: &NodeNameTable) -> Vec<String> {
    let kind = match note.kind {
        NoteKind::Asked => "asked",
        NoteKind::Answered => "answered",
        NoteKind::Failed => "failed",
        NoteKind::Replaced => "replaced by",
        NoteKind::Ended => "ended",
    };
    let participants: Vec<&str> = note.participants.iter().map(|name| name.as_str()).collect();
    vec![
        text::span(Duration::from_micros(note.after_us)),
        note.round.to_string(),
        kind.to_owned(),
        note.agent.as_ref().map_or_else(|| participants.join(" "), ToString::to_string),
        note.submitted_by.map_or_else(String::new, |node| names.of(node)),
        Excerpt::new(&note.text).into(),
    ]
}

fn protocol_text(view: &ProtocolView) -> String {
    let ProtocolView {
        name,
        version,
        description,
        min_participants: min,
        max_participants: max,
        ..
    } = view;
    let options = view.options.iter().map(|option| {
        let values = match option.kind.as_str() {
            "choice" => option.choices.join(", "),
            kind => format!("{kind} {}", option.unit),
        };
        vec![option.name.clone(), values, option.default.clone(), option.description.clone()]
    });
    let options: Vec<_> = options.collect();
    let headline = format!("{name}, version {version}, {min} to {max} participants\n{description}");
    format!("{headline}\n{}", table(&["OPTION", "VALUES", "DEFAULT", ""], &options))
}

fn state_label(state: SessionState) -> &'static str {
    match state {
        SessionState::Running => "running",
        SessionState::Settled => "completed",
        SessionState::Unsettled => "no result",
        SessionState::NoQuorum => "no quorum",
        SessionState::Aborted => "aborted",
        SessionState::OverBudget => "over budget",
        SessionState::Expired => "expired",
        SessionState::Cancelled => "cancelled",
    }
}

#[cfg(test)]
mod tests {
    use std::process::ExitCode;

    use super::*;

    #[test]
    fn waiting_for_a_session_that_still_runs_fails() {
        let error = check_result(7, None).unwrap_err();

        assert_eq!(error.exit_code(), ExitCode::from(4));
    }

    #[test]
    fn only_a_decision_other_than_a_rejection_is_a_success() {
        let code =
            |end: SessionEnd| check_result(7, Some(&end)).err().map(|error| error.exit_code());
        let finished = |settled, result: &str| SessionEnd::Finished {
            settled,
            summary: String::new(),
            result: result.to_owned(),
        };

        assert_eq!(code(finished(true, r#"{"winner":"approve"}"#)), None);
        assert_eq!(code(finished(true, r#"{"winner":"reject"}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(finished(false, r#"{"winner":null}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(SessionEnd::Expired), Some(ExitCode::FAILURE));
    }
}
