//! Implements `covey logs`.
//!
//! The node collects the lines of one agent from every computer that ran it. This module merges the
//! logs of the replicas of a service, and marks which computer or replica wrote each line.

use std::collections::BTreeSet;

use covey_node::control::{AgentLogs, Topic};
use covey_types::{
    Name, NodeId,
    agent::{LogFilter, LogLine, LogStream},
};
use futures::future::try_join_all;
use serde::Serialize;

use super::instance_names;
use crate::{
    CliError, CliResult,
    args::LogsArgs,
    client::Client,
    node,
    out::Out,
    text::{self, NodeNameTable},
};

/// Log line with the agent or replica that wrote it.
#[derive(Serialize)]
struct AgentLine<'a> {
    agent: &'a Name,
    #[serde(flatten)]
    line: LogLine,
}

/// Newest lines of one or several agents, oldest first.
#[derive(Default, Serialize)]
struct MergedLog<'a> {
    lines: Vec<AgentLine<'a>>,
    /// Live nodes that did not respond.
    silent: BTreeSet<NodeId>,
}

/// Prints or follows the log of an agent, or the logs of all replicas of a service.
pub(super) async fn run(client: &Client, out: &Out, mut args: LogsArgs) -> CliResult<()> {
    // A stack has a single log, in which the lines of a service are marked with its name.
    if let Some(service) = args.service.take() {
        args.search = Some(format!("[{service}] "));
    }

    let agents = instance_names(client, &args.name).await?;
    let names = node::names_for(client, out).await?;
    if args.follow {
        try_join_all(agents.iter().map(|agent| follow(client, out, agent, &args, &names))).await?;
        return Ok(());
    }

    let log = newest_lines(client, &agents, &args).await?;
    for node in &log.silent {
        out.note(&format!("no answer from {}: lines may be missing", names.of(*node)));
    }
    out.result(&log, || format_log(&log.lines, &args.name, &mut None, &names));
    Ok(())
}

/// Fetches the logs of `agents`, and keeps the newest `args.lines` lines of all of them together.
async fn newest_lines<'a>(
    client: &Client,
    agents: &'a [Name],
    args: &LogsArgs,
) -> CliResult<MergedLog<'a>> {
    let mut log = MergedLog::default();
    for agent in agents {
        let request = AgentLogs {
            name: agent.clone(),
            lines: Some(args.lines),
            search: args.search.clone(),
            before: None,
        };
        let page = client.request(&request).await?;
        log.lines.extend(page.lines.into_iter().map(|line| AgentLine { agent, line }));
        log.silent.extend(page.silent);
    }

    if agents.len() > 1 {
        log.lines.sort_by_key(|line| line.line.at);
        let limit = usize::try_from(args.lines).unwrap_or(usize::MAX);
        let excess = log.lines.len().saturating_sub(limit);
        log.lines.drain(..excess);
    }

    Ok(log)
}

/// Prints the lines of one agent as they arrive, until standard output is closed.
async fn follow(
    client: &Client,
    out: &Out,
    agent: &Name,
    args: &LogsArgs,
    names: &NodeNameTable,
) -> CliResult<()> {
    let filter = LogFilter { search: args.search.clone(), before: None };
    let mut source = None;
    let mut limit = usize::try_from(args.lines).unwrap_or(usize::MAX);

    let mut feed = client.watch(&Topic::Logs { name: agent.clone() }).await?;
    while let Some(rows) = feed.next_rows(out).await? {
        let received: Vec<_> = rows
            .into_iter()
            .map(serde_json::from_value::<LogLine>)
            .collect::<Result<_, _>>()
            .map_err(CliError::malformed)?;
        let lines: Vec<_> = filter
            .newest(received, limit)
            .into_iter()
            .map(|line| AgentLine { agent, line })
            .collect();

        // The limit applies only to the first frame, which holds the earlier lines.
        limit = usize::MAX;

        if out.json {
            lines.iter().for_each(|line| out.json_line(line));
        } else if !lines.is_empty() {
            out.line(&format_log(&lines, &args.name, &mut source, names));
        }
    }

    Ok(())
}

/// Formats the log of `name`. Each line of a service begins with the name of its replica.
fn format_log(
    lines: &[AgentLine<'_>],
    name: &Name,
    source: &mut Option<NodeId>,
    names: &NodeNameTable,
) -> String {
    if lines.iter().all(|line| line.agent == name) {
        let lines: Vec<_> = lines.iter().map(|line| line.line.clone()).collect();
        return log_text(&lines, source, names);
    }

    lines
        .iter()
        .map(|line| format!("{}  {}", line.agent, log_line(&line.line)))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Formats log lines, with a heading wherever the node changes. `source` is the node of the
/// previous line, and is updated.
fn log_text(lines: &[LogLine], source: &mut Option<NodeId>, names: &NodeNameTable) -> String {
    // A log that comes from a single node needs no heading.
    let first_node = lines.first().and_then(|line| line.node);
    if source.is_none() && lines.iter().all(|line| line.node == first_node) {
        *source = first_node;
    }

    let mut text = Vec::new();
    for line in lines {
        if line.node != *source {
            *source = line.node;
            if let Some(node) = line.node {
                text.push(format!("--- {} ---", names.of(node)));
            }
        }
        text.push(log_line(line));
    }

    text.join("\n")
}

fn log_line(line: &LogLine) -> String {
    let prefix = match line.stream {
        LogStream::Stdout | LogStream::Stderr | LogStream::Log => "",
        LogStream::Host => "covey: ",
    };
    let times = if line.times > 1 { format!("  ({} times)", line.times) } else { String::new() };
    format!("{}  {prefix}{}{times}", text::format_time(line.at), line.text)
}

#[cfg(test)]
mod tests {
    use covey_types::Wall;

    use super::*;

    #[test]
    fn log_shows_the_node_where_the_source_of_lines_changes() {
        let line = |node, seq: u64| LogLine {
            seq,
            at: Wall(0),
            stream: LogStream::Stdout,
            text: format!("line {seq}"),
            times: 1,
            node: Some(NodeId([node; 32])),
        };
        let text = |lines: &[LogLine], source: &mut Option<NodeId>| {
            log_text(lines, source, &NodeNameTable::default())
        };
        let mut source = None;

        let single_node = text(&[line(1, 1), line(1, 2)], &mut source);
        let after_move = text(&[line(2, 3)], &mut source);
        let two_nodes = text(&[line(1, 1), line(2, 2)], &mut None);

        assert_eq!(single_node.lines().count(), 2, "{single_node}");
        assert_eq!(after_move.lines().next(), Some("--- 02020202 ---"));
        assert_eq!(two_nodes.lines().count(), 4, "{two_nodes}");
    }
}
