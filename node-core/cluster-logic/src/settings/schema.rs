//! Schema of all settings.
//!
//! One list defines every setting. It yields both [`SCHEMA`], which describes the settings for
//! validation and display, and [`Values`], the struct from which the rest of the code reads them.
//! The bounds of an existing key must never change, because all nodes have to validate a value in
//! the same way, whichever version of Covey they run (invariant T2 in `settings`).

use std::time::Duration;

use covey_types::{ids::Name, node_summary::NodeSummary};

use crate::{
    call_limits::RateRules,
    settings::{
        AlertTargets, Level, MailServer, MetricRules, ModelAliases, Names, Origins, ServerAddress,
        SettingKind, SettingValue, Subnets,
    },
};

/// Definition of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    pub key: &'static str,
    pub scope: SettingScope,
    pub kind: SettingKind,
    pub topic: SettingTopic,
    /// Short name that is shown to users.
    pub title: &'static str,
    /// Description in one sentence.
    pub doc: &'static str,
}

/// Section of the Settings page in which a setting is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, ts_rs::TS)]
#[serde(rename_all = "snake_case")]
pub enum SettingTopic {
    General,
    Notifications,
    Alerts,
    Data,
    Network,
    Developer,
}

/// Scope in which a setting can be set.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, ts_rs::TS)]
#[serde(rename_all = "snake_case")]
pub enum SettingScope {
    /// Whole cluster only: nodes with different values would be incompatible.
    Cluster,
    /// Whole cluster or a single node.
    Node,
}

/// Generates the schema and the typed values from one list.
///
/// Each entry has this form:
///
/// ```text
/// field: Type = default, "key" SettingScope
///     SettingKind { bounds }
///     SettingTopic "Title"
///     "Description.";
/// ```
macro_rules! schema {
    ($(
        $field:ident: $type:ty = $default:expr, $key:literal $scope:ident
        $kind:ident { $($rule:tt)* } $topic:ident $title:literal $doc:literal;
    )*) => {
        /// Effective values of all settings.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct Values {
            $(#[doc = $doc] pub $field: $type,)*
        }

        impl Default for Values {
            fn default() -> Self {
                Self { $($field: $default,)* }
            }
        }

        impl Values {
            /// Sets a value; a value of the wrong type is ignored.
            pub(super) fn set(&mut self, key: &str, value: SettingValue) {
                match (key, value) {
                    $(($key, SettingValue::$kind(value)) => self.$field = value,)*
                    _ => {}
                }
            }
        }

        /// All settings, sorted by key.
        pub const SCHEMA: &[Setting] = &[$(Setting {
            key: $key,
            scope: SettingScope::$scope,
            kind: SettingKind::$kind { default: $default, $($rule)* },
            topic: SettingTopic::$topic,
            title: $title,
            doc: $doc,
        }),*];
    };
}

schema! {
    alert_after: Duration = Duration::from_secs(30), "alerts.after" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        Alerts "Delay before a notification"
        "How long a problem must last before Covey notifies you.";
    alert_clear_after: Duration = Duration::from_secs(30), "alerts.clear_after" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        Alerts "Delay before the all-clear"
        "How long a problem must be gone before Covey reports it as resolved.";
    alert_clock_skew: Duration = Duration::from_secs(2), "alerts.clock_skew" Node
        Duration { min: Duration::from_millis(100), max: Duration::from_hours(1) }
        Alerts "Clocks differ"
        "Report a problem if the clocks of two computers differ by more than this.";
    alert_cpu: u32 = 85, "alerts.cpu" Node
        Count { min: 0, max: 100, unit: "%" }
        Alerts "High CPU"
        "Report a problem if CPU usage, without jobs, is above this for 15 minutes. 0 turns it off.";
    alert_disk: u32 = 90, "alerts.disk" Node
        Count { min: 0, max: 100, unit: "%" }
        Alerts "Disk almost full"
        "Report a problem if the disk with Covey's data is fuller than this. 0 turns it off.";
    alert_errors: u32 = 10, "alerts.errors" Node
        Count { min: 0, max: 100, unit: "%" }
        Alerts "Many errors"
        "Report a problem if more of an agent's calls than this fail in a minute. 0 turns it off.";
    alert_mailbox: u32 = 80, "alerts.mailbox" Node
        Count { min: 0, max: 100, unit: "%" }
        Alerts "Messages pile up"
        "Report a problem if an agent's message queue is fuller than this. 0 turns it off.";
    alert_memory: u32 = 90, "alerts.memory" Node
        Count { min: 0, max: 100, unit: "%" }
        Alerts "Memory almost full"
        "Report a problem if a computer's memory usage is above this. 0 turns it off.";
    alert_node_lost: Duration = Duration::from_secs(10), "alerts.node_lost" Cluster
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        Alerts "Computer lost"
        "Notify if a computer is unreachable for this long without having been shut down.";
    alert_targets: AlertTargets = AlertTargets::NONE, "alerts.notify" Cluster
        AlertTargets {}
        Notifications "Addresses for notifications"
        "Destinations of notifications: a Discord, Gotify or webhook URL, or `ntfy:https://…`.";
    alert_restarts: u32 = 3, "alerts.restarts" Node
        Count { min: 0, max: 1_000, unit: "crashes" }
        Alerts "Repeated crashes"
        "Report a problem if an agent crashes this often in five minutes. 0 turns it off.";
    alert_rules: MetricRules = MetricRules::NONE, "alerts.rules" Cluster
        AlertRules {}
        Alerts "Your own rules"
        "Your own limits: `late: agent worker queue > 100 for 30s`, separated by semicolons.";
    mail_server: MailServer = MailServer::NONE, "alerts.smtp" Cluster
        MailServer {}
        Notifications "Mail server"
        "Mail server for `mailto:` destinations: `smtps://USER:PASSWORD@HOST`; empty: none.";
    breaker_failures: u32 = 20, "breakers.failures" Node
        Count { min: 0, max: 1_000_000, unit: "calls" }
        Developer "Failures that open a breaker"
        "An agent's circuit breaker opens after this many failed calls within `breakers.window`. \
         0 turns it off.";
    breaker_percent: u32 = 50, "breakers.percent" Node
        Count { min: 1, max: 100, unit: "%" }
        Developer "Failure rate that opens a breaker"
        "A circuit breaker opens only if this share of the calls within `breakers.window` fails.";
    breaker_probes: u32 = 1, "breakers.probes" Node
        Count { min: 1, max: 100, unit: "calls" }
        Developer "Probes of a breaker"
        "How many test calls a half-open circuit breaker lets through at once.";
    breaker_recovery: Duration = Duration::from_secs(5), "breakers.recovery" Node
        Duration { min: Duration::from_millis(100), max: Duration::from_hours(1) }
        Developer "Recovery time of a breaker"
        "How long a circuit breaker stays open before it lets test calls through.";
    breaker_successes: u32 = 2, "breakers.successes" Node
        Count { min: 1, max: 100, unit: "calls" }
        Developer "Successes that close a breaker"
        "How many test calls must succeed before a circuit breaker closes.";
    breaker_window: Duration = Duration::from_secs(10), "breakers.window" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        Developer "Window of a breaker"
        "How far back a circuit breaker counts calls.";
    calls_concurrency: u32 = 4_096, "calls.concurrency" Node
        Count { min: 1, max: 1_000_000, unit: "calls" }
        Developer "Concurrent calls"
        "Maximum concurrent calls of one agent from the computer; further calls are queued.";
    calls_queue: u32 = 4_096, "calls.queue" Node
        Count { min: 0, max: 1_000_000, unit: "calls" }
        Developer "Queued calls"
        "Maximum queued calls of one agent on the computer; further calls are rejected.";
    calls_queue_wait: Duration = Duration::from_secs(5), "calls.queue_wait" Node
        Duration { min: Duration::from_millis(1), max: Duration::from_mins(10) }
        Developer "Wait of a queued call"
        "How long a call may wait in the queue.";
    call_timeout: Duration = Duration::from_secs(30), "calls.timeout" Node
        Duration { min: Duration::from_millis(100), max: Duration::from_mins(10) }
        Network "Time to answer a call"
        "How long to wait for an agent's answer, unless the call sets its own timeout.";
    cluster_name: String = String::new(), "cluster.name" Cluster
        Text { max: 40 }
        General "Name of the cluster"
        "Shown in the window and to nearby computers; if empty, the name of the first computer.";
    content_mib: u32 = 0, "content.quota" Node
        Count { min: 0, max: u32::MAX, unit: "MiB" }
        Data "Space for snapshots"
        "Maximum space for snapshots and other stored files on a computer. 0 means half its disk.";
    drain_deadline: Duration = Duration::from_mins(10), "drains.deadline" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(24) }
        General "Time to move agents off a computer"
        "Agents that have not moved by then are stopped, and start on another computer.";
    event_age: Duration = Duration::from_hours(30 * 24), "events.age" Node
        Duration { min: Duration::from_hours(1), max: Duration::from_hours(36_500 * 24) }
        Data "Keep activity for"
        "Older events are deleted, once another computer has a copy.";
    event_mib: u32 = 1_024, "events.size" Node
        Count { min: 1, max: u32::MAX, unit: "MiB" }
        Data "Space for activity"
        "Maximum space for events on a computer; the oldest are deleted first.";
    allowed_subnets: Subnets = Subnets::NONE, "gateway.allow" Node
        Subnets {}
        Network "Further networks"
        "Other subnets that may open the agents you share with phones, such as a VPN at \
         `10.8.0.0/24`.";
    model_origins: Origins = Origins::NONE, "gateway.model_origins" Node
        Origins {}
        Network "Pages that may use models"
        "Agents and origins whose pages may use the models: `chat, app://obsidian.md`.";
    trusted_proxies: Subnets = Subnets::NONE, "gateway.proxies" Node
        Subnets {}
        Network "Trusted reverse proxies"
        "Reverse proxies, such as `127.0.0.1`, that may pass a client's address on to agents.";
    max_invite_age: Duration = Duration::from_hours(24 * 30), "invites.max_age" Cluster
        Duration { min: Duration::from_mins(1), max: Duration::from_hours(24 * 30) }
        Network "Longest invite"
        "Maximum lifetime of an invite or a join key.";
    lock_lease: Duration = Duration::from_secs(30), "locks.lease" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(12) }
        Developer "Lease of a lock"
        "How long a lock is held by default if it isn't renewed.";
    log_level: Level = Level::Info, "log.level" Node
        Level {}
        Developer "Log level"
        "Log level of the computer.";
    log_lines: u32 = 1_000, "logs.lines" Node
        Count { min: 10, max: 1_000, unit: "lines" }
        Data "Recent log lines"
        "Log lines of each agent that a computer keeps in memory.";
    market_ask: u32 = 1_000, "market.ask" Node
        Count { min: 0, max: 1_000_000_000, unit: "thousandths" }
        Developer "Price of work"
        "What an idle computer charges for a second of work, in thousandths of a credit. 0: free.";
    model_aliases: ModelAliases = ModelAliases::NONE, "models.aliases" Cluster
        ModelAliases {}
        Network "Other names for models"
        "Names that programs may use for models: `gpt-4o = qwen3; small = gemma3, phi4`.";
    fallback_servers: Names = Names::NONE, "models.fallback" Cluster
        Names {}
        Network "Fallback model servers"
        "Servers and hosted APIs that get a request only if no other server of its model answers.";
    preferred_servers: Names = Names::NONE, "models.prefer" Cluster
        Names {}
        Network "Preferred model servers"
        "Servers and hosted APIs that get the requests for their models, unless they are busy.";
    monitor_exclude: Names = Names::NONE, "monitor.exclude" Node
        Names {}
        Alerts "Agents that are not measured"
        "Agents that are not measured, separated by commas; shop/* stands for all agents in shop.";
    max_agents: u32 = NodeSummary::MAX_AGENTS, "placement.max_agents" Node
        Count { min: 0, max: NodeSummary::MAX_AGENTS, unit: "agents" }
        General "Maximum agents per computer"
        "A computer with this many agents takes no more.";
    weight: u32 = DEFAULT_WEIGHT, "placement.weight" Node
        Count { min: 1, max: 255, unit: "" }
        General "Share of agents"
        "A computer with 20 gets twice as many agents as a computer with 10.";
    rates: RateRules = RateRules::NONE, "rates.rules" Node
        Rates {}
        Developer "Rate limits"
        "Rate limits: `agent.call:* 100/s burst 200; variable.set 10/m cluster`.";
    tasks_cpu_percent: u32 = 100, "tasks.cpu" Cluster
        Count { min: 1, max: 100, unit: "%" }
        General "CPU limit for tasks"
        "Agents get no tasks while their computer uses more CPU than this.";
    tasks_in_flight: u32 = 10, "tasks.in_flight" Cluster
        Count { min: 1, max: 10_000, unit: "tasks" }
        General "Tasks at a time"
        "How many tasks one agent may work on at the same time.";
    tasks_memory_percent: u32 = 95, "tasks.memory" Cluster
        Count { min: 1, max: 100, unit: "%" }
        General "Memory limit for tasks"
        "Agents get no tasks while their computer uses more memory than this.";
    trace_endpoint: ServerAddress = ServerAddress::NONE, "traces.endpoint" Node
        Server {}
        Network "OpenTelemetry collector"
        "Address that gets the traces, such as `http://HOST:4318`; empty for none.";
    voter_absence: Duration = Duration::from_secs(60), "voters.absence" Cluster
        Duration { min: Duration::from_secs(10), max: Duration::from_hours(24) }
        Developer "Absence of a coordinating computer"
        "How long a coordinating computer must be offline before another computer replaces it.";
    voter_probation: Duration = Duration::from_secs(30), "voters.probation" Cluster
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        Developer "Probation of a coordinating computer"
        "How long a computer must be online and in sync before it helps to coordinate.";
}

/// `NodeSummary::DEFAULT_WEIGHT`, widened to the type of a count.
const DEFAULT_WEIGHT: u32 = {
    // This is `u32::from`, which cannot be called in a constant.
    let [weight] = NodeSummary::DEFAULT_WEIGHT.to_be_bytes();
    u32::from_be_bytes([0, 0, 0, weight])
};

/// Returns the setting with this key.
#[must_use]
pub fn setting(key: &str) -> Option<&'static Setting> {
    SCHEMA.iter().find(|setting| setting.key == key)
}

/// Returns the value of a setting without its credentials. Events show this form, because every
/// agent can read them.
#[must_use]
pub fn public_value(key: &Name, value: String) -> String {
    let Some(setting) = setting(key.as_str()) else {
        return value;
    };

    match setting.kind.parse(&value) {
        Ok(SettingValue::AlertTargets(targets)) => targets.redacted(),
        Ok(SettingValue::MailServer(server)) => server.redacted(),
        _ => value,
    }
}

impl Setting {
    /// Returns the key as a [`Name`].
    ///
    /// # Panics
    ///
    /// Panics if the key is not a valid name. A test checks all keys of the schema.
    #[must_use]
    #[expect(clippy::expect_used, reason = "a test reads every key")]
    pub fn name(&self) -> Name {
        Name::new(self.key).expect("T5: every key is a name")
    }
}
