//! Schema of all settings.

use std::time::Duration;

use covey_types::{ids::Name, node_summary::NodeSummary};

use crate::{
    guard::RateRules,
    settings::{
        AlertTargets, Level, MailServer, MetricRules, Names, ServerAddress, SettingKind,
        SettingValue,
    },
};

/// Definition of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    pub key: &'static str,
    pub scope: SettingScope,
    pub kind: SettingKind,
    /// Description in one sentence.
    pub doc: &'static str,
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
macro_rules! schema {
    ($(
        $field:ident: $type:ty = $default:expr, $key:literal $scope:ident
        $kind:ident { $($rule:tt)* } $doc:literal;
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

        /// All settings, by key.
        pub const SCHEMA: &[Setting] = &[$(Setting {
            key: $key,
            scope: SettingScope::$scope,
            kind: SettingKind::$kind { default: $default, $($rule)* },
            doc: $doc,
        }),*];
    };
}

schema! {
    alert_after: Duration = Duration::from_secs(30), "alerts.after" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        "Time that a metric must exceed its threshold to raise an alert.";
    alert_clear_after: Duration = Duration::from_secs(30), "alerts.clear_after" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        "Time that a metric must be below its threshold, by `alerts.margin`, to clear an alert.";
    alert_clock_skew: Duration = Duration::from_secs(2), "alerts.clock_skew" Node
        Duration { min: Duration::from_millis(100), max: Duration::from_hours(1) }
        "Alert above this difference between the clocks of the nodes.";
    alert_cpu: u32 = 85, "alerts.cpu" Node
        Count { min: 0, max: 100, unit: "%" }
        "Alert above this CPU usage of the machine; 0: off.";
    alert_disk: u32 = 90, "alerts.disk" Node
        Count { min: 0, max: 100, unit: "%" }
        "Alert above this disk usage on the volume of the data folder; 0: off.";
    alert_errors: u32 = 10, "alerts.errors" Node
        Count { min: 0, max: 100, unit: "%" }
        "Alert above this share of failed calls of an agent within a minute; 0: off.";
    alert_mailbox: u32 = 80, "alerts.mailbox" Node
        Count { min: 0, max: 100, unit: "%" }
        "Alert above this fill level of an agent's mailbox; 0: off.";
    alert_margin: u32 = 10, "alerts.margin" Node
        Count { min: 1, max: 90, unit: "%" }
        "Distance below the threshold at which an alert clears.";
    alert_memory: u32 = 90, "alerts.memory" Node
        Count { min: 0, max: 100, unit: "%" }
        "Alert above this memory usage of the machine; 0: off.";
    alert_node_lost: Duration = Duration::from_secs(10), "alerts.node_lost" Cluster
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        "Alert if a member is offline for this long without a graceful shutdown.";
    alert_targets: AlertTargets = AlertTargets::NONE, "alerts.notify" Cluster
        AlertTargets {}
        "Destinations of notifications: `https://example.org/hook ntfy:https://ntfy.sh/topic`.";
    alert_restarts: u32 = 3, "alerts.restarts" Node
        Count { min: 0, max: 1_000, unit: "crashes" }
        "Alert at this number of crashes of an agent within five minutes; 0: off.";
    alert_rules: MetricRules = MetricRules::NONE, "alerts.rules" Cluster
        AlertRules {}
        "Further alert rules: `late: agent worker queue > 100 for 30s`, separated by semicolons.";
    mail_server: MailServer = MailServer::NONE, "alerts.smtp" Cluster
        MailServer {}
        "Mail server for `mailto:` destinations: `smtps://USER:PASSWORD@HOST`; empty: none.";
    breaker_failures: u32 = 20, "breakers.failures" Node
        Count { min: 0, max: 1_000_000, unit: "calls" }
        "Failed calls within `breakers.window` that open the circuit breaker of an agent; 0: off.";
    breaker_percent: u32 = 50, "breakers.percent" Node
        Count { min: 1, max: 100, unit: "%" }
        "Share of failed calls within `breakers.window` that opening also requires.";
    breaker_probes: u32 = 1, "breakers.probes" Node
        Count { min: 1, max: 100, unit: "calls" }
        "Concurrent probes of a half-open circuit breaker.";
    breaker_recovery: Duration = Duration::from_secs(5), "breakers.recovery" Node
        Duration { min: Duration::from_millis(100), max: Duration::from_hours(1) }
        "Time that a circuit breaker stays open before it admits probes.";
    breaker_successes: u32 = 2, "breakers.successes" Node
        Count { min: 1, max: 100, unit: "calls" }
        "Successful probes that close a circuit breaker.";
    breaker_window: Duration = Duration::from_secs(10), "breakers.window" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        "Time range of the calls that a circuit breaker counts.";
    calls_concurrency: u32 = 4_096, "calls.concurrency" Node
        Count { min: 1, max: 1_000_000, unit: "calls" }
        "Maximum concurrent calls of one agent from the node; further calls are queued.";
    calls_queue: u32 = 4_096, "calls.queue" Node
        Count { min: 0, max: 1_000_000, unit: "calls" }
        "Maximum queued calls of one agent on the node; further calls are rejected.";
    calls_queue_wait: Duration = Duration::from_secs(5), "calls.queue_wait" Node
        Duration { min: Duration::from_millis(1), max: Duration::from_mins(10) }
        "Maximum time of a call in the queue.";
    call_timeout: Duration = Duration::from_secs(30), "calls.timeout" Node
        Duration { min: Duration::from_millis(100), max: Duration::from_mins(10) }
        "Default timeout for calls of agents by users.";
    content_mib: u32 = 0, "content.quota" Node
        Count { min: 0, max: u32::MAX, unit: "MiB" }
        "Maximum size of snapshots and other stored files on the node; 0: half of its disk.";
    drain_deadline: Duration = Duration::from_mins(10), "drains.deadline" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(24) }
        "Default deadline of a drain; remaining agents are then stopped.";
    event_age: Duration = Duration::from_hours(30 * 24), "events.age" Node
        Duration { min: Duration::from_hours(1), max: Duration::from_hours(36_500 * 24) }
        "Retention time of events; events without a copy on another member are kept longer.";
    event_mib: u32 = 1_024, "events.size" Node
        Count { min: 1, max: u32::MAX, unit: "MiB" }
        "Maximum size of all events on the node's disk; the oldest are deleted first.";
    invite_age: Duration = Duration::from_mins(10), "invites.age" Node
        Duration { min: Duration::from_mins(1), max: Duration::from_hours(24) }
        "Default lifetime of an invite.";
    max_invite_age: Duration = Duration::from_hours(24), "invites.max_age" Cluster
        Duration { min: Duration::from_mins(1), max: Duration::from_hours(24) }
        "Maximum lifetime of an invite.";
    loads_per_s: u32 = 50, "loads.per_second" Cluster
        Count { min: 1, max: 1_000, unit: "per second" }
        "Maximum rate of load reports of all nodes together; each reaches every node.";
    lock_lease: Duration = Duration::from_secs(30), "locks.lease" Node
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(12) }
        "Default duration of a lease without renewal.";
    log_level: Level = Level::Info, "log.level" Node
        Level {}
        "Log level of the node.";
    log_lines: u32 = 1_000, "logs.lines" Node
        Count { min: 10, max: 1_000, unit: "lines" }
        "Log lines of each agent that the node keeps in memory.";
    market_ask: u32 = 1_000, "market.ask" Node
        Count { min: 0, max: 1_000_000_000, unit: "thousandths" }
        "Price of the idle node for a second of work, in thousandths of a credit; 0: none.";
    monitor_exclude: Names = Names::NONE, "monitor.exclude" Node
        Names {}
        "Agents without metrics and alerts: `ticker, shop/*`.";
    max_agents: u32 = NodeSummary::MAX_AGENTS, "placement.max_agents" Node
        Count { min: 0, max: NodeSummary::MAX_AGENTS, unit: "agents" }
        "Maximum number of agents on the node.";
    weight: u32 = DEFAULT_WEIGHT, "placement.weight" Node
        Count { min: 1, max: 255, unit: "" }
        "Share of agents relative to the weights of other nodes; 10 is the default.";
    rates: RateRules = RateRules::NONE, "rates.rules" Node
        Rates {}
        "Rate limits: `agent.call:* 100/s burst 200; variable.set 10/m cluster`.";
    move_interval: Duration = Duration::from_millis(500), "rebalance.interval" Node
        Duration { min: Duration::from_millis(50), max: Duration::from_mins(10) }
        "Default time between two moves of a rebalance.";
    tasks_cpu_percent: u32 = 100, "tasks.cpu" Cluster
        Count { min: 1, max: 100, unit: "%" }
        "Agents get no tasks above this CPU usage of their node; 100: no limit.";
    tasks_in_flight: u32 = 10, "tasks.in_flight" Cluster
        Count { min: 1, max: 10_000, unit: "tasks" }
        "Maximum concurrent tasks of one agent, over all queues.";
    tasks_memory_percent: u32 = 95, "tasks.memory" Cluster
        Count { min: 1, max: 100, unit: "%" }
        "Agents get no tasks above this memory usage of their node.";
    trace_endpoint: ServerAddress = ServerAddress::NONE, "traces.endpoint" Node
        Server {}
        "OpenTelemetry collector that gets the traces: `http[s]://HOST:4318`; empty: none.";
    voter_absence: Duration = Duration::from_secs(60), "voters.absence" Cluster
        Duration { min: Duration::from_secs(10), max: Duration::from_hours(24) }
        "Time that a voter must be offline before another member replaces it.";
    voter_probation: Duration = Duration::from_secs(30), "voters.probation" Cluster
        Duration { min: Duration::from_secs(1), max: Duration::from_hours(1) }
        "Time that a node must be online and synced before it becomes a voter.";
}

const DEFAULT_WEIGHT: u32 = {
    // `From` cannot be called in constants.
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
    match setting(key.as_str()).map(|setting| setting.kind.parse(&value)) {
        Some(Ok(SettingValue::AlertTargets(targets))) => targets.redacted(),
        Some(Ok(SettingValue::MailServer(server))) => server.redacted(),
        Some(_) | None => value,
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
