//! Implements `covey doctor`, which lets the node check its network and prints the findings.

use covey_net::{SourceKind, SourceReport, SourceState};
use covey_node::{
    control::RunDoctor,
    observe::doctor::{CheckView, DoctorReport, Verdict},
};

use super::{
    CliError, CliResult,
    client::{Client, PROBE_TIMEOUT},
    out::{Out, table},
};

pub(super) async fn doctor(client: &Client, out: &Out) -> CliResult<()> {
    out.note("checking interfaces, multicast, ports and connections …");
    let report = client.request_within(&RunDoctor {}, PROBE_TIMEOUT).await?;
    out.result(&report, || text(&report));

    let has_failed = report
        .checks
        .iter()
        .any(|check| matches!(check.verdict, Verdict::Fail));
    if has_failed { Err(CliError::UNHEALTHY) } else { Ok(()) }
}

/// Formats the checks, followed by a table of discovery sources: the ways in which the node finds
/// other nodes, such as multicast or DNS.
pub(super) fn text(report: &DoctorReport) -> String {
    let checks: Vec<String> = report.checks.iter().map(check_text).collect();
    let rows: Vec<Vec<String>> = report.sources.iter().map(source_row).collect();
    let sources = table(&["source", "target", "state", ">found", ">checked"], &rows);
    format!("{}\n\n{sources}", checks.join("\n"))
}

fn check_text(check: &CheckView) -> String {
    let mut lines = vec![format!("{:<5} {}", verdict_label(check.verdict), check.title)];
    lines.extend(check.evidence.iter().map(|finding| format!("      {finding}")));
    lines.extend(check.fix.iter().map(|fix| format!("      → {fix}")));
    lines.join("\n")
}

fn verdict_label(verdict: Verdict) -> &'static str {
    match verdict {
        Verdict::Unknown => "?",
        Verdict::Ok => "ok",
        Verdict::Warn => "WARN",
        Verdict::Fail => "FAIL",
    }
}

fn source_row(source: &SourceReport) -> Vec<String> {
    let kind = match source.kind {
        SourceKind::Mdns => "multicast",
        SourceKind::SameMachine => "this machine",
        SourceKind::AddressBook => "address book",
        SourceKind::Address => "address",
        SourceKind::Dns => "DNS",
        SourceKind::Routing => "members",
        SourceKind::JoinKey => "join key",
    };
    let state = match source.state {
        SourceState::Off => "off",
        SourceState::Searching => "searching",
        SourceState::Found => "found",
        SourceState::NoneFound => "no computers",
        SourceState::OnlySelf => "this computer",
        SourceState::Failing => "failing",
    };

    let error = match &source.error {
        Some(error) => format!(": {error}"),
        None => String::new(),
    };
    let last_check = match source.tried_ms_ago {
        Some(ms) => format!("{} s ago", ms / 1_000),
        None => String::new(),
    };

    vec![
        kind.to_owned(),
        source.target.clone(),
        format!("{state}{error}"),
        source.found.to_string(),
        last_check,
    ]
}
