//! Implements `covey logs`.
//!
//! The node collects the lines of one agent from every computer that ran it. This module merges the
//! logs of an agent's replicas, and marks which computer or replica wrote each line.

use std::{collections::BTreeSet, time::Duration};

use covey_node::control::{AgentLogs, Topic};
use covey_os::clock;
use covey_types::{
    Name, NodeId, Wall,
    agent::{LogLine, LogPosition, LogStream},
};
use futures::future::try_join_all;
use serde::Serialize;
use tokio::time::timeout;

use super::instance_names;
use crate::{
    CliError, CliResult,
    args::LogsArgs,
    client::Client,
    node,
    out::Out,
    text::{self, NodeNameTable},
};

/// Number of lines without `--tail` and `--since`.
const DEFAULT_LINES: usize = 50;
/// Lines per request. Even this many of the longest lines fit into one response between nodes.
const PAGE_LINES: u16 = 200;
/// Time for which `--follow` waits beyond `--until`, for lines that are still on their way.
const DELIVERY_TIME: Duration = Duration::from_secs(1);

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

/// Prints or follows the log of an agent, including all its replicas.
pub(super) async fn run(client: &Client, out: &Out, args: LogsArgs) -> CliResult<()> {
    let agents = instance_names(client, &args.name).await?;
    let names = node::names_for(client, out).await?;

    let now = clock::wall();
    if args.follow && args.until.is_none_or(|until| until > now) {
        let feeds =
            try_join_all(agents.iter().map(|agent| follow(client, out, agent, &args, &names)));
        let limit = args
            .until
            .map_or(Duration::MAX, |until| until.since(now) + DELIVERY_TIME);
        return match timeout(limit, feeds).await {
            Ok(result) => result.map(drop),
            // The time given by `--until` has passed, which is a normal end.
            Err(_elapsed) => Ok(()),
        };
    }

    let mut log = MergedLog::default();
    for agent in &agents {
        log.add_earlier(client, agent, &args, args.until.map(position_at))
            .await?;
    }
    log.keep_newest(line_limit(&args));

    log.report_silent(out, &names);
    if out.json && !args.follow {
        out.result(&log, String::new);
    } else {
        let mut previous_node = None;
        log.print(out, &args, &mut previous_node, &names);
    }
    Ok(())
}

/// Prints the lines of one agent as they arrive, until standard output is closed.
async fn follow(
    client: &Client,
    out: &Out,
    agent: &Name,
    args: &LogsArgs,
    names: &NodeNameTable,
) -> CliResult<()> {
    let mut previous_node = None;
    let mut is_first_frame = true;

    let mut feed = client.watch(&Topic::Logs { name: agent.clone() }).await?;
    while let Some(rows) = feed.next_rows(out).await? {
        let received: Vec<_> = rows
            .into_iter()
            .map(serde_json::from_value::<LogLine>)
            .collect::<Result<_, _>>()
            .map_err(CliError::malformed)?;
        let oldest = received.iter().map(LogLine::position).min();
        let mut log = MergedLog::default();
        log.add_selected(agent, args, received);

        // The feed begins with the last lines of the existing log. If `--tail` or `--since` asks
        // for more, we fetch the older lines. Later frames hold new lines, which are all printed.
        let limit = if is_first_frame { line_limit(args) } else { usize::MAX };
        let may_have_earlier = oldest > args.since.map(position_at);
        if is_first_frame && may_have_earlier && log.lines.len() < limit {
            log.add_earlier(client, agent, args, oldest).await?;
            log.report_silent(out, names);
        }
        is_first_frame = false;

        log.keep_newest(limit);
        log.print(out, args, &mut previous_node, names);
    }

    Ok(())
}

impl<'a> MergedLog<'a> {
    /// Reads the log of `agent` backwards from `before`, until it has the lines that `args` select.
    async fn add_earlier(
        &mut self,
        client: &Client,
        agent: &'a Name,
        args: &LogsArgs,
        before: Option<LogPosition>,
    ) -> CliResult<()> {
        let wanted_len = self.lines.len().saturating_add(line_limit(args));
        let mut request = AgentLogs {
            name: agent.clone(),
            lines: Some(PAGE_LINES.into()),
            search: args.search.clone().or_else(|| service_prefix(args)),
            before,
            last_failure: false,
        };

        loop {
            let page = client.request(&request).await?;
            request.before = page.lines.first().map(LogLine::position);
            let is_at_start = page.lines.len() < usize::from(PAGE_LINES);
            let is_before_since = request.before < args.since.map(position_at);

            self.silent.extend(page.silent);
            self.add_selected(agent, args, page.lines);
            if is_at_start || is_before_since || self.lines.len() >= wanted_len {
                return Ok(());
            }
        }
    }

    /// Adds the lines that match the period, the service and the search text in `args`.
    fn add_selected(&mut self, agent: &'a Name, args: &LogsArgs, lines: Vec<LogLine>) {
        let prefix = service_prefix(args).unwrap_or_default();
        let search = args.search.as_deref().unwrap_or_default().to_lowercase();

        let mut lines = lines.into_iter().peekable();
        while let Some(line) = lines.next() {
            // A repeated line carries only the time of its first occurrence. It may have kept
            // repeating until the next line, so `--since` is compared with that line's time.
            let next_at = lines.peek().map_or(Wall(u64::MAX), |next| next.at);
            let last_at = if line.times > 1 { next_at } else { line.at };

            let is_in_period = args.since.is_none_or(|since| last_at >= since)
                && args.until.is_none_or(|until| line.at < until);
            let has_text =
                line.text.starts_with(&prefix) && line.text.to_lowercase().contains(&search);
            if is_in_period && has_text {
                self.lines.push(AgentLine { agent, line });
            }
        }
    }

    /// Sorts the lines, and drops all but the last `limit`.
    fn keep_newest(&mut self, limit: usize) {
        self.lines.sort_by_key(|line| line.line.position());
        let excess = self.lines.len().saturating_sub(limit);
        self.lines.drain(..excess);
    }

    fn report_silent(&self, out: &Out, names: &NodeNameTable) {
        for node in &self.silent {
            out.note(&format!("no answer from {}: lines may be missing", names.of(*node)));
        }
    }

    fn print(
        &self,
        out: &Out,
        args: &LogsArgs,
        previous_node: &mut Option<NodeId>,
        names: &NodeNameTable,
    ) {
        if out.json {
            self.lines.iter().for_each(|line| out.json_line(line));
        } else if !self.lines.is_empty() {
            out.line(&format_log(&self.lines, args, previous_node, names));
        }
    }
}

fn line_limit(args: &LogsArgs) -> usize {
    args.lines.unwrap_or(if args.since.is_some() {
        usize::MAX
    } else {
        DEFAULT_LINES
    })
}

/// Returns the prefix, such as `[db] `, that marks the selected service's lines in a stack's log.
fn service_prefix(args: &LogsArgs) -> Option<String> {
    args.service.as_ref().map(|service| format!("[{service}] "))
}

/// Returns a position that sorts before every line written at the time `at`.
fn position_at(at: Wall) -> LogPosition {
    LogPosition { at, node: None, seq: 0 }
}

/// Formats the log. If it merges several replicas, each line begins with the replica's name.
fn format_log(
    lines: &[AgentLine<'_>],
    args: &LogsArgs,
    previous_node: &mut Option<NodeId>,
    names: &NodeNameTable,
) -> String {
    if lines.iter().all(|line| *line.agent == args.name) {
        let lines: Vec<_> = lines.iter().map(|line| line.line.clone()).collect();
        return log_text(&lines, previous_node, names, args.timestamps);
    }

    lines
        .iter()
        .map(|line| format!("{}  {}", line.agent, log_line(&line.line, args.timestamps)))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Formats log lines, with a heading wherever the node changes. `previous_node` remembers the last
/// line's node from one call to the next.
fn log_text(
    lines: &[LogLine],
    previous_node: &mut Option<NodeId>,
    names: &NodeNameTable,
    with_millis: bool,
) -> String {
    // A log that comes from a single node needs no heading.
    let first_node = lines.first().and_then(|line| line.node);
    if previous_node.is_none() && lines.iter().all(|line| line.node == first_node) {
        *previous_node = first_node;
    }

    let mut text = Vec::new();
    for line in lines {
        if line.node != *previous_node {
            *previous_node = line.node;
            if let Some(node) = line.node {
                text.push(format!("--- {} ---", names.of(node)));
            }
        }
        text.push(log_line(line, with_millis));
    }

    text.join("\n")
}

fn log_line(line: &LogLine, with_millis: bool) -> String {
    let mut time = text::format_time(line.at);
    if with_millis {
        time = format!("{}.{:03}Z", time.trim_end_matches('Z'), line.at.0 % 1_000);
    }

    let prefix = match line.stream {
        LogStream::Stdout | LogStream::Stderr | LogStream::Log => "",
        LogStream::Host => "covey: ",
    };
    let times = if line.times > 1 {
        format!("  ({} times)", line.times)
    } else {
        String::new()
    };
    format!("{time}  {prefix}{}{times}", line.text)
}

#[cfg(test)]
mod tests {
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
            log_text(lines, source, &NodeNameTable::default(), false)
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
