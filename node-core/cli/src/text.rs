//! Formats names, states, times and durations for the terminal.

use std::{collections::BTreeMap, fmt::Display, time::Duration};

use covey_cluster_logic::settings;
use covey_node::observe::event_text::Sentence;
pub(super) use covey_node::observe::event_text::{capitalized, format_time};
use covey_node_logic::node::{AgentHealth, AgentView, NodeState, NodeView, People};
use covey_types::{
    Name, NodeId, Wall,
    account::Account,
    agent::{AgentExit, AgentPhase, ExitReason},
    certificate::Role,
    name_claim::NameBackend,
};

/// Names of nodes and of their people; nodes without an entry are shown by short id.
#[derive(Debug, Default)]
pub(super) struct NodeNameTable {
    names: BTreeMap<NodeId, String>,
    members: Vec<NodeView>,
}

impl NodeNameTable {
    pub(super) fn new(members: Vec<NodeView>) -> Self {
        let names = members.iter().map(|node| (node.id, node.name.clone())).collect();
        Self { names, members }
    }

    /// Creates a table with one name, and no people.
    #[cfg(test)]
    pub(super) fn with_name(node: NodeId, name: &str) -> Self {
        Self { names: [(node, name.to_owned())].into(), members: Vec::new() }
    }

    pub(super) fn people(&self) -> People<'_> {
        People::new(&self.members)
    }

    /// Returns "you" or the name of the person at `node`.
    pub(super) fn person(&self, node: NodeId) -> String {
        self.people().name_or_you(node, None)
    }

    /// Returns the name of `node`, or else its short id.
    pub(super) fn of(&self, node: NodeId) -> String {
        self.names.get(&node).cloned().unwrap_or_else(|| node.short())
    }

    /// Returns `true` if the name of `node` is known.
    pub(super) fn contains(&self, node: NodeId) -> bool {
        self.names.contains_key(&node)
    }

    /// Renders the description of an event, with names in place of its node ids.
    pub(super) fn render(&self, sentence: &Sentence) -> String {
        sentence.to_text(self.people(), |node| self.of(node))
    }
}

/// Formats an optional cell of a table, with a dash for a missing value.
pub(super) fn or_dash(value: Option<impl Display>) -> String {
    match value {
        Some(value) => value.to_string(),
        None => "-".to_owned(),
    }
}

/// Formats a size in KiB, from 10 MiB on in MiB, and from 10 GiB on in GiB.
pub(super) fn size(bytes: u64) -> String {
    match bytes.div_ceil(1_024) {
        kib @ 0..10_240 => format!("{kib} KiB"),
        kib @ 10_240..10_485_760 => format!("{} MiB", kib >> 10),
        kib => format!("{} GiB", kib >> 20),
    }
}

pub(super) fn role(role: Role) -> &'static str {
    match role {
        Role::Observer => "observer",
        Role::Worker => "worker",
        Role::Admin => "admin",
    }
}

pub(super) fn node_state(state: NodeState) -> &'static str {
    match state {
        NodeState::Alive => "alive",
        NodeState::Suspect => "suspect",
        NodeState::Down => "down",
        NodeState::Left => "left",
        NodeState::Sleeping => "sleeping",
        NodeState::Resuming => "resuming",
        NodeState::Unseen => "unseen",
    }
}

pub(super) fn agent_state(agent: &AgentView) -> &'static str {
    let is_clean = agent.last_exit.as_ref().is_none_or(|exit| exit.reason.is_clean());

    match agent.phase {
        // An agent that is never restarted also has this phase after an error.
        Some(AgentPhase::Finished) if !is_clean => "failed",
        Some(AgentPhase::Running) if agent.health == AgentHealth::Unhealthy => "unhealthy",
        Some(AgentPhase::Running) if agent.health == AgentHealth::Starting => "starting",
        Some(phase) => phase_label(phase),
        None if agent.should_run => "waiting",
        None => "stopped",
    }
}

pub(super) fn phase_label(phase: AgentPhase) -> &'static str {
    match phase {
        AgentPhase::Starting => "starting",
        AgentPhase::Running => "running",
        AgentPhase::Migrating => "migrating",
        AgentPhase::Arriving => "arriving",
        AgentPhase::BackingOff => "backing off",
        AgentPhase::Stopping => "stopping",
        AgentPhase::Finished => "finished",
        AgentPhase::Failed => "failed",
    }
}

/// Names an account for people.
pub(super) fn account(account: &Account, names: &NodeNameTable) -> String {
    match account {
        Account::Owner(node) => names.person(*node),
        Account::Agent(name) => name.to_string(),
        Account::Issue | Account::Fees | Account::Escrow => account.to_string(),
    }
}

/// Confirms that the person of a computer or a device has got, or lost, a name.
pub(super) fn person_named(name: Option<&str>, used: &str) -> String {
    match name {
        Some(name) => format!("{} uses {used}", name.trim()),
        None => format!("removed the name of the person who uses {used}"),
    }
}

/// Puts a regular verb in the present tense for `subject`: "you pay", but "Ann pays".
pub(super) fn verb_for(subject: &str, verb: &str) -> String {
    if subject == "you" {
        verb.to_owned()
    } else {
        format!("{verb}s")
    }
}

pub(super) fn backend_label(backend: NameBackend) -> &'static str {
    match backend {
        NameBackend::Local => "local",
        NameBackend::Replicated => "replicated",
        NameBackend::Consensus => "consensus",
    }
}

/// Formats the time since `then` in the largest unit that fits.
pub(super) fn ago(now: Wall, then: Wall) -> String {
    let seconds = now.0.saturating_sub(then.0) / 1_000;
    match seconds {
        0..60 => format!("{seconds}s"),
        60..3_600 => format!("{}m", seconds / 60),
        3_600..86_400 => format!("{}h", seconds / 3_600),
        _ => format!("{}d", seconds / 86_400),
    }
}

/// Formats a duration in a fitting unit: `850us`, `1.2ms`, `3.0s`, `2m 5s`, `1h 30m`.
pub(super) fn span(span: Duration) -> String {
    let seconds = span.as_secs();
    match span.as_micros() {
        us @ 0..1_000 => format!("{us}us"),
        1_000..1_000_000 => format!("{:.1}ms", span.as_secs_f64() * 1e3),
        _ if seconds < 120 => format!("{:.1}s", span.as_secs_f64()),
        _ if seconds < 3_600 => format!("{}m {}s", seconds / 60, seconds % 60),
        _ => format!("{}h {}m", seconds / 3_600, seconds / 60 % 60),
    }
}

/// Parses a duration such as `30s`, `10m`, `2h`, `1d` or `500ms`.
pub(super) fn parse_span(text: &str) -> Result<Duration, String> {
    settings::parse_span(text)
        .ok_or_else(|| "expected a duration such as 30s, 10m or 2h".to_owned())
}

/// Returns the whole milliseconds of a span.
pub(super) fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Parses a number of CPUs such as `1.5`, and returns percent of one CPU.
pub(super) fn parse_cpus(text: &str) -> Result<u32, String> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));

    // Padding the fraction to two digits multiplies by 100 without rounding: "1.5" becomes "150".
    match format!("{whole}{fraction:0<2}").parse::<u32>() {
        Ok(percent) if percent > 0 && fraction.len() <= 2 => Ok(percent),
        _ => Err("expected a number of CPUs from 0.01, such as 0.5 or 2".to_owned()),
    }
}

/// Joins an agent's name and the label of its state: "wiki is starting", "wiki has failed".
pub(super) fn describe_state(name: &Name, state: &str) -> String {
    let verb = if matches!(state, "failed" | "finished") {
        "has"
    } else {
        "is"
    };
    format!("{name} {verb} {state}")
}

/// Explains why an agent is not running: its state, the reason for its last exit, the error from
/// its log, and advice if there is any.
pub(super) fn describe_exit(name: &Name, state: &str, last_exit: Option<&AgentExit>) -> String {
    let summary = describe_state(name, state);
    let Some(exit) = last_exit else { return summary };

    let mut text = format!("{summary}: {}", exit.reason);
    if let Some(line) = AgentExit::error_line(&exit.tail) {
        text.push_str(&format!(": {line:?}; more: `covey logs {name}`"));
    }

    match exit_advice(exit) {
        Some(advice) => format!("{text}\n{advice}"),
        None => text,
    }
}

/// Advice for Python's `ModuleNotFoundError`.
pub(super) const MISSING_MODULE_ADVICE: &str = "If the module is yours, send its file or folder \
    with `--file`. Covey doesn't use an activated virtual environment: add `--folder .` to run the \
    program in this folder, and name the environment's interpreter, such as `.venv/bin/python`.";

/// Recognizes common beginner's mistakes by the exit code and the last log lines, and gives advice.
fn exit_advice(exit: &AgentExit) -> Option<&'static str> {
    let mentions = |part: &str| exit.tail.iter().any(|line| line.contains(part));

    if exit.reason == (ExitReason::Exited { code: 0 }) && !mentions("agent.run()") {
        Some(
            "If it's a server, it probably went into the background. Keep it in the foreground, as \
             with `nginx -g 'daemon off;'`. For a command that finishes, use `covey run`.",
        )
    } else if mentions("ModuleNotFoundError") {
        Some(MISSING_MODULE_ADVICE)
    } else if (mentions("package.json") && mentions("ENOENT")) || mentions("MODULE_NOT_FOUND") {
        Some(
            "Covey sends only the files that you name. Add `--file .` to send this whole folder, \
             or `--folder .` to run the program in it.",
        )
    } else {
        None
    }
}
