//! Output that explains the latest failure of an agent.
//!
//! A status reaches every member, so it has only the reason of an exit. The program's own words are
//! found in its log, by the lines with which the runner reports an exit.

use covey_types::agent::{AgentExit, ExitReason, LogLine, LogStream};

/// Start of the runner's line about the end of an instance.
const ENDED: &str = "ended: ";

/// Returns the last lines that the failed program or service wrote, oldest first.
pub(super) fn select(lines: &[LogLine]) -> Vec<LogLine> {
    let mut earlier = lines.iter().rev().skip_while(|line| !reports_failure(line));
    let Some(end) = earlier.next() else {
        return Vec::new();
    };
    let run: Vec<&LogLine> = earlier
        .filter(|line| line.node == end.node)
        .take_while(|line| !(line.stream == LogStream::Host && line.text.starts_with(ENDED)))
        .collect();

    // If a service ends its stack, the runner reports that just before the end.
    let prefix = std::iter::once(end)
        .chain(run.first().copied())
        .filter(|line| reports_failure(line))
        .map(|line| split_service(&line.text).0)
        .find(|prefix| !prefix.is_empty())
        .unwrap_or_default();

    let mut output: Vec<LogLine> = run
        .into_iter()
        .filter(|line| line.stream != LogStream::Host && line.text.starts_with(prefix))
        .take(AgentExit::MAX_TAIL_LINES)
        .cloned()
        .collect();
    output.reverse();
    output
}

/// Returns `true` for the report that a service failed, or that an instance ended by itself.
fn reports_failure(line: &LogLine) -> bool {
    let (_, text) = split_service(&line.text);
    let is_failure = match text.strip_prefix(ENDED) {
        Some(reason) => reason.starts_with("exited") || ExitReason::describes_failure(reason),
        None => ExitReason::describes_failure(text),
    };
    line.stream == LogStream::Host && is_failure
}

/// Splits a line after its prefix `[SERVICE] `, which may be empty.
fn split_service(text: &str) -> (&str, &str) {
    match text.split_inclusive("] ").next() {
        Some(prefix) if text.starts_with('[') => text.split_at(prefix.len()),
        _ => ("", text),
    }
}

#[cfg(test)]
mod tests {
    use covey_types::Wall;

    use super::*;

    /// Selects from a log in which the runner's lines begin with `*`.
    fn selected(log: &[&str]) -> Vec<String> {
        let line = |text: &&str| LogLine {
            seq: 0,
            at: Wall(0),
            stream: if text.starts_with('*') {
                LogStream::Host
            } else {
                LogStream::Stderr
            },
            text: text.trim_start_matches('*').to_owned(),
            times: 1,
            node: None,
        };
        let lines: Vec<LogLine> = log.iter().map(line).collect();
        select(&lines).into_iter().map(|line| line.text).collect()
    }

    #[test]
    fn output_is_that_of_the_failed_run() {
        let crash = format!("*{ENDED}{}", ExitReason::Exited { code: 3 });

        let log = ["old", "*ended: stopped", "a", "b", &crash, "new", "*ended: stopped"];

        assert_eq!(selected(&log), ["a", "b"]);
        assert_eq!(selected(&["old", &crash, &crash]), [""; 0]);
        assert_eq!(selected(&["fine", "*ended: stopped"]), [""; 0]);
    }

    #[test]
    fn output_of_a_stack_is_that_of_the_failed_service() {
        let exit = "*[web] exited with code 1";

        let ended = ["[web] bad port", "[db] shut down", exit, "*ended: exited with code 1"];
        let looping = ["[web] bad port", exit, "*[init] exited with code 0", "[db] ready"];

        assert_eq!(selected(&ended), ["[web] bad port"]);
        assert_eq!(selected(&looping), ["[web] bad port"]);
    }
}
