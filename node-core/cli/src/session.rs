//! Implements `covey session` and `covey ask`.

mod subject;

use std::time::Duration;

use covey_host::JobStream;
use covey_node::control::{
    AnswerInSession, AskModels, AssessParticipant, CancelSession, GetSession, GetSessionSubject,
    ListProtocols, ListSessions, StartSession, WaitForSession,
};
use covey_state::sessions::{
    FailurePolicy, NoteKind, NoteView, ProtocolView, SessionEnd, SessionRow, SessionState,
    SessionView, TextResult,
};
use covey_types::event::Excerpt;
use serde_json::Value;
use tokio::signal::ctrl_c;

use super::{
    CliError, CliResult,
    args::{AskModelsArgs, SessionArgs, SessionVerb},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Options of a vote that reject the proposal.
const REJECTIONS: [&str; 2] = ["reject", "no"];
/// Duration of one request that waits for the end of a session; the node allows an hour.
const WAIT_STEP: Duration = Duration::from_mins(10);
/// Exit code after Ctrl-C, as in a shell.
const INTERRUPTED: u8 = 130;

pub(super) async fn run(client: &Client, out: &Out, verb: SessionVerb) -> CliResult<()> {
    match verb {
        SessionVerb::Start(args) => return start(client, out, *args).await,
        SessionVerb::Ls => client.show(out, &ListSessions {}, |rows| session_table(rows)).await?,
        SessionVerb::Show { session } => {
            let view = client.request(&GetSession { session }).await?;
            show(client, out, &view).await?;
        }
        SessionVerb::Subject { session } => {
            let subject = client.request(&GetSessionSubject { session }).await?;
            if out.json {
                out.result(&subject, String::new);
            } else {
                out.job_output(JobStream::Stdout, subject.as_bytes());
            }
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
    let subject = subject::read(client, out, args.about, args.input).await?;
    let request = StartSession {
        protocol: args.protocol,
        subject: subject.text,
        stored_subject: subject.stored,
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
        wait_ms: None,
    };
    let response = client.request(&request).await?;
    let wait = args.wait.or_else(|| subject.has_document.then_some(Duration::MAX));
    let Some(wait) = wait.filter(|wait| !wait.is_zero()) else {
        out.result(&response, || response.session.to_string());
        return Ok(());
    };
    let view = wait_or_cancel(client, out, response.session, wait).await?;
    show(client, out, &view).await?;
    check_result(response.session, view.end.as_ref())
}

/// Prints the answer of the majority, and on standard error the response of each model.
pub(super) async fn ask(client: &Client, out: &Out, args: AskModelsArgs) -> CliResult<()> {
    let subject = subject::read(client, out, args.question, args.input).await?;
    if subject.text.trim().is_empty() && subject.stored.is_none() {
        return Err(CliError::Usage("state a question".to_owned()));
    }
    let request = AskModels {
        question: subject.text,
        stored_question: subject.stored,
        models: args.models,
        answers: args.answers,
        all: Some(args.all),
        timeout_ms: args.timeout.map(text::millis),
        wait_ms: None,
    };
    let session = client.request(&request).await?.session;
    let view = wait_or_cancel(client, out, session, Duration::MAX).await?;
    let answer = view.text.as_ref().filter(|_| view.row.state == SessionState::Settled);
    if out.json {
        out.result(&view, String::new);
    } else {
        out.note(&responses_text(&view, &node::names_for(client, out).await?));
        if let Some(answer) = answer {
            out.line(&answer.text);
        }
    }
    check_result(session, view.end.as_ref())
}

/// Waits at most `limit` for the end of a session that this command started. Ctrl-C cancels it.
async fn wait_or_cancel(
    client: &Client,
    out: &Out,
    session: u64,
    limit: Duration,
) -> CliResult<SessionView> {
    let wait = async {
        let mut rest = limit;
        loop {
            let step = rest.min(WAIT_STEP);
            rest -= step;
            let request = WaitForSession { session, wait_ms: Some(text::millis(step)) };
            let view = client.request_within(&request, step + RESPONSE_TIMEOUT).await?;
            if view.end.is_some() || rest.is_zero() {
                return Ok::<_, CliError>(view);
            }
        }
    };
    tokio::select! {
        view = wait => view,
        Ok(()) = ctrl_c() => {
            client.request(&CancelSession { session, reason: "interrupted".to_owned() }).await?;
            out.note(&format!("cancelled session {session}"));
            Err(CliError::Exit(INTERRUPTED))
        }
    }
}

/// Lists the response or the failure of each participant, and then the result.
fn responses_text(view: &SessionView, names: &NodeNameTable) -> String {
    let rows = view.participants.iter().map(|participant| {
        let is_failure = |note: &&NoteView| {
            note.kind == NoteKind::Failed && note.agent.as_ref() == Some(&participant.agent)
        };
        let response = match view.journal.iter().find(is_failure) {
            Some(failure) => failure.text.clone(),
            None if participant.remark.is_empty() => "not waited for".to_owned(),
            None => participant.remark.replace('\n', " "),
        };
        let node = participant.node.map_or_else(String::new, |node| names.of(node));
        vec![participant.agent.to_string(), node, response]
    });
    let rows: Vec<_> = rows.collect();
    let responses = table(&["MODEL", "COMPUTER", "ANSWER"], &rows);
    format!("{responses}\nsession {}: {}", view.row.id, view.row.summary)
}

/// Returns an error unless the session has ended with a decision other than a rejection.
fn check_result(session: u64, end: Option<&SessionEnd>) -> CliResult<()> {
    let is_rejection = |result: &str| {
        let result: Value = serde_json::from_str(result).unwrap_or_default();
        let winner = result.get("winner").and_then(Value::as_str).unwrap_or_default();
        REJECTIONS.iter().any(|option| winner.eq_ignore_ascii_case(option))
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
            row.subject.lines().next().unwrap_or_default().to_owned(),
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
        assert_eq!(code(finished(true, r#"{"winner":"No"}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(finished(false, r#"{"winner":null}"#)), Some(ExitCode::FAILURE));
        assert_eq!(code(SessionEnd::Expired), Some(ExitCode::FAILURE));
    }
}
