//! Implements `covey session` and `covey ask`.
//!
//! A session is one run of a protocol, such as a vote, in which agents, models or people reach a
//! common result about a subject. `covey ask` is a shortcut that puts a question to several models.
//! A command that waits for a session reports the result in its exit code, for use in scripts.

mod outcome;
mod subject;

use std::time::Duration;

use covey_cluster_logic::sessions::{
    FailurePolicy, NoteKind, NoteView, ParticipantKind, ParticipantState, ParticipantView,
    ProtocolView, SessionRow, SessionState, SessionView, TextResult,
};
use covey_node::control::{
    AnswerInSession, AskModels, AssessParticipant, CancelSession, GetSession, GetSessionSubject,
    ListProtocols, ListSessions, StartSession, WaitForSession,
};
use covey_runner::JobStream;
use covey_types::event::Excerpt;
use serde_json::Value;
use tokio::signal::ctrl_c;

pub(super) use self::outcome::is_rejection;
use self::outcome::{check_result, has_people};
use super::{
    CliError, CliResult,
    args::{AskModelsArgs, SessionArgs, SessionVerb},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Longest wait within one request. The node allows at most an hour, so long waits are split up.
const WAIT_STEP: Duration = Duration::from_mins(10);
/// Exit code after Ctrl-C, as in a shell.
const INTERRUPTED_EXIT_CODE: u8 = 130;
/// Hint that is printed while a command waits for a person's answer.
pub(super) const WAITING_NOTE: &str =
    "waiting for an answer in the window, on a paired phone, or by `covey question answer` ...";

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
            return report_outcome(client, out, &view).await;
        }
        SessionVerb::Say { session, agent, word } => {
            let agent = Some(agent);
            client
                .request(&AnswerInSession { session, round: None, agent, answer: word })
                .await?;
            out.done("message sent");
        }
        SessionVerb::Cancel { session, reason } => {
            client.request(&CancelSession { session, reason }).await?;
            out.done(&format!("cancelled session {session}"));
        }
        SessionVerb::Assess { session, agent, accuracy, efficiency } => {
            client
                .request(&AssessParticipant { session, agent, accuracy, efficiency })
                .await?;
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

/// Starts a session. Either prints its id, or waits for its result.
async fn start(client: &Client, out: &Out, args: SessionArgs) -> CliResult<()> {
    // Decide what happens if a participant fails. Spares are agents that can take its place.
    let on_failure = if args.abort {
        FailurePolicy::Abort
    } else if args.spares.is_empty() {
        FailurePolicy::Continue
    } else {
        FailurePolicy::Replace
    };
    let subject = subject::read(client, out, args.about, args.input).await?;
    let asks_people = args.with.iter().flatten().any(|name| name.starts_with("person:"));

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

    let wait = match args.wait {
        Some(wait) => wait,
        // Such a session is typically an approval or a review in a script. It waits by default,
        // because the script's next step would otherwise run before anybody has approved it.
        None if asks_people || subject.has_document => Duration::MAX,
        None => Duration::ZERO,
    };
    if wait.is_zero() {
        out.result(&response, || response.session.to_string());
        return Ok(());
    }

    if asks_people {
        out.note(WAITING_NOTE);
    }
    let view = wait_or_cancel(client, out, response.session, wait).await?;
    report_outcome(client, out, &view).await
}

/// Implements `covey ask`. Prints the answer of the majority, and each model's own response to
/// standard error.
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

    if out.json {
        out.result(&view, String::new);
    } else {
        let names = node::names_for(client, out).await?;
        out.note(&responses_text(&view, "MODEL", &names));
        if view.row.state == SessionState::Settled
            && let Some(answer) = &view.text
        {
            out.line(&answer.text);
        }
    }

    check_result(&view)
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
            Err(CliError::Exit(INTERRUPTED_EXIT_CODE))
        }
    }
}

/// Lists the response or the failure of each participant, and then the result.
fn responses_text(view: &SessionView, heading: &str, names: &NodeNameTable) -> String {
    let responses = response_table(view, heading, names);
    format!("{responses}\nsession {}: {}", view.row.id, view.row.summary)
}

/// Formats a row for each participant. `heading` is the title of the column with their names.
fn response_table(view: &SessionView, heading: &str, names: &NodeNameTable) -> String {
    let missing = if view.end.is_some() {
        "not waited for"
    } else {
        "no answer yet"
    };

    let mut rows = Vec::new();
    for participant in &view.participants {
        let failure = view.journal.iter().find(|note| {
            note.kind == NoteKind::Failed && note.agent.as_ref() == Some(&participant.agent)
        });
        let response = match failure {
            Some(failure) => failure.text.clone(),
            None if participant.state == ParticipantState::Awaited => missing.to_owned(),
            None => participant.remark.replace('\n', " "),
        };
        let node = participant.node.map(|node| names.of(node)).unwrap_or_default();
        rows.push(vec![participant_label(participant, names), node, response]);
    }

    table(&[heading, "COMPUTER", "ANSWER"], &rows)
}

/// Returns what a person should read before answering in a session: the command that prints a long
/// subject, and the responses of the other participants.
pub(super) fn briefing(view: &SessionView, names: &NodeNameTable) -> Vec<String> {
    let mut parts = Vec::new();
    if view.subject_bytes.is_some() {
        parts.push(format!("Read the whole text: covey session subject {}", view.row.id));
    }

    // In the protocol `panel`, judges score answers without knowing who wrote them. The table would
    // give the authors away.
    if view.participants.len() > 1 && view.row.protocol != "panel" {
        parts.push(response_table(view, "WHO", names));
    }

    parts
}

/// Prints a session that the command has waited for. Fails unless its result counts as consent.
async fn report_outcome(client: &Client, out: &Out, view: &SessionView) -> CliResult<()> {
    // After a vote among people, a short list of who answered what is enough. A written result
    // (`view.text`) appears only in the full description.
    if has_people(view) && view.end.is_some() && view.text.is_none() {
        let names = node::names_for(client, out).await?;
        out.result(view, || responses_text(view, "WHO", &names));
    } else {
        show(client, out, view).await?;
    }
    check_result(view)
}

async fn show(client: &Client, out: &Out, view: &SessionView) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    out.result(view, || session_details(view, &names));
    Ok(())
}

fn session_table(rows: &[SessionRow]) -> String {
    if rows.is_empty() {
        return "No sessions yet. Ask people or models: covey session --help".to_owned();
    }

    let rows: Vec<_> = rows.iter().map(session_row).collect();
    table(&["SESSION", "PROTOCOL", "STATE", "ANSWERED", ">DURATION", "SUBJECT", "RESULT"], &rows)
}

fn session_row(row: &SessionRow) -> Vec<String> {
    vec![
        row.id.to_string(),
        row.protocol.clone(),
        state_label(row.state).to_owned(),
        format!("{} of {}", row.answered, row.participants),
        text::span(Duration::from_millis(row.elapsed_ms)),
        row.subject.lines().next().unwrap_or_default().to_owned(),
        row.summary.clone(),
    ]
}

/// Describes a session in full: its result, the votes or scores (its *tally*), its participants,
/// and the log of what has happened (its *journal*).
fn session_details(view: &SessionView, names: &NodeNameTable) -> String {
    let mut summary = headline(&view.row);
    if let Some(result) = &view.text {
        summary.push_str(&text_result_summary(view, result, names));
    }

    let mut participants = Vec::new();
    for participant in &view.participants {
        let node = participant.node.map(|node| names.of(node)).unwrap_or_default();
        participants.push(vec![
            participant_label(participant, names),
            node,
            participant.remark.clone(),
        ]);
    }

    let journal: Vec<_> = view
        .journal
        .iter()
        .map(|note| journal_row(view, note, names))
        .collect();

    let parts = [
        summary,
        tally_table(view),
        table(&["PARTICIPANT", "COMPUTER", "ANSWER"], &participants),
        table(&[">AFTER", "ROUND", "EVENT", "WHO", "MESSAGE"], &journal),
    ];
    parts.join("\n\n")
}

/// States the result of a session in one line, or its progress while it has no result.
fn headline(row: &SessionRow) -> String {
    let result = match row.summary.as_str() {
        "" => {
            let left = text::span(Duration::from_millis(row.remaining_ms));
            format!(
                "in {}, {} of {} answered, {left} left",
                row.phase, row.answered, row.participants
            )
        }
        summary => summary.to_owned(),
    };

    let state = state_label(row.state);
    format!("session {} by {} ({state}): {result}", row.id, row.protocol)
}

fn tally_table(view: &SessionView) -> String {
    let mut rows = Vec::new();
    for entry in &view.tally.rows {
        rows.push(vec![entry.label.clone(), entry.amount.to_string(), entry.max.to_string()]);
    }

    let unit = format!(">{}", view.tally.unit.to_uppercase());
    let tally = table(&["TALLY", &unit, ">OF"], &rows);
    match &view.tally.threshold {
        Some(threshold) => format!("{tally}\nrequired {}: {}", threshold.label, threshold.amount),
        None => tally,
    }
}

/// Describes the result of a session that produces a text: that text, any objections, and the cost.
fn text_result_summary(view: &SessionView, result: &TextResult, names: &NodeNameTable) -> String {
    let mut objections = String::new();
    for (agent, objection) in &result.dissent {
        let critic = label_of(view, agent, names);
        let objects = text::verb_for(&critic, "object");
        objections.push_str(&format!("\n{critic} {objects}: {objection}"));
    }

    let mut costs = vec![format!("{} messages", view.messages)];
    if let Some(tokens) = result.tokens {
        costs.push(format!("{tokens} tokens"));
    }
    if let Some(cost) = result.cost_thousandths {
        costs.push(format!("{} credits", node::thousandths(cost)));
    }
    costs.push(text::span(Duration::from_millis(view.row.elapsed_ms)));

    format!("\n\n{}\n{objections}\ncost: {}", result.text, costs.join(", "))
}

/// Returns the label under which the participant `name` is shown.
fn label_of(view: &SessionView, name: &str, names: &NodeNameTable) -> String {
    match view
        .participants
        .iter()
        .find(|participant| participant.agent.as_str() == name)
    {
        Some(participant) => participant_label(participant, names),
        None => name.to_owned(),
    }
}

/// Names a participant. A person is the one who answered, or else the one who is asked.
fn participant_label(participant: &ParticipantView, names: &NodeNameTable) -> String {
    if let Some(ParticipantKind::Person { node: asked, .. }) = &participant.kind
        && let Some(node) = participant.node.or(*asked)
        && names.contains(node)
    {
        return names.people().name_or_you(node, participant.device.as_ref());
    }
    participant.label()
}

fn journal_row(view: &SessionView, note: &NoteView, names: &NodeNameTable) -> Vec<String> {
    let kind = match note.kind {
        NoteKind::Asked => "asked",
        NoteKind::Answered => "answered",
        NoteKind::Failed => "failed",
        NoteKind::Replaced => "replaced by",
        NoteKind::Ended => "ended",
    };

    let concerned = note.agent.iter().chain(&note.participants);
    let labels: Vec<String> = concerned.map(|name| label_of(view, name.as_str(), names)).collect();

    vec![
        text::span(Duration::from_micros(note.after_us)),
        note.round.to_string(),
        kind.to_owned(),
        labels.join(", "),
        Excerpt::new(&message_text(&note.text)).into(),
    ]
}

/// Returns the text of a message. An answer is a JSON object, which becomes a list of its fields.
fn message_text(message: &str) -> String {
    let Ok(Value::Object(fields)) = serde_json::from_str(message) else {
        return message.to_owned();
    };

    let fields = fields.iter().map(|(name, value)| match value {
        Value::String(text) => format!("{name}: {text}"),
        other => format!("{name}: {other}"),
    });
    Vec::from_iter(fields).join("; ")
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

    let mut options = Vec::new();
    for option in &view.options {
        let values = match option.kind.as_str() {
            "choice" => option.choices.join(", "),
            kind => format!("{kind} {}", option.unit),
        };
        options.push(vec![
            option.name.clone(),
            values,
            option.default.clone(),
            option.description.clone(),
        ]);
    }

    let headline = format!("{name}, version {version}, {min} to {max} participants\n{description}");
    format!("{headline}\n{}", table(&["OPTION", "VALUES", "DEFAULT", ""], &options))
}

fn state_label(state: SessionState) -> &'static str {
    match state {
        SessionState::Running => "running",
        SessionState::Settled => "completed",
        SessionState::Unsettled => "no result",
        SessionState::NoQuorum => "too few answers",
        SessionState::Aborted => "aborted",
        SessionState::OverBudget => "over budget",
        SessionState::Expired => "expired",
        SessionState::Cancelled => "cancelled",
    }
}
