//! List of all metrics with name, subject and unit.
//!
//! The *subject* of a metric is the thing that it measures, such as a node or an agent. Nodes
//! measure the metrics in the table below, and agents may report further ones under names of their
//! own. New rows belong at the end of the table, because a metric is stored by its position.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{alert::MetricSubject, short_name::ShortName};

/// Unit of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MetricUnit {
    /// Percent.
    Percent,
    /// Bytes.
    Bytes,
    /// Bytes per second.
    BytesPerSecond,
    /// Number per second.
    PerSecond,
    /// Number.
    Count,
    /// Milliseconds.
    Milliseconds,
    /// Degrees Celsius.
    Celsius,
}

/// Way in which the values of a metric are obtained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetricKind {
    /// One value per second.
    Value,
    /// Quantile of a histogram of response times, in parts of 10,000: 9,500 is the 95th percentile.
    Quantile(u32),
}

/// Defines the enum `Metric` and its accessors from a table. Each row lists the variant, name,
/// subject, unit, kind and description of one metric.
macro_rules! metrics {
    ($($variant:ident $name:literal $of:ident $unit:ident $kind:expr, $doc:literal;)*) => {
        /// Metric. The position in the list is the number on disk and on the wire.
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, TS,
        )]
        #[serde(rename_all = "snake_case")]
        pub enum Metric {
            /// Metric that an agent reports itself.
            Own(ShortName),
            $(#[doc = $doc] $variant,)*
        }

        impl Metric {
            /// All metrics that nodes measure.
            pub const ALL: &[Self] = &[$(Self::$variant),*];

            /// Returns the name.
            #[must_use]
            pub fn name(&self) -> &str {
                match self { Self::Own(name) => name.as_str(), $(Self::$variant => $name,)* }
            }

            /// Returns the kind of subject that the metric measures.
            #[must_use]
            pub fn subject_kind(self) -> MetricSubject {
                match self {
                    Self::Own(_) => MetricSubject::Agent,
                    $(Self::$variant => MetricSubject::$of,)*
                }
            }

            /// Returns the unit.
            #[must_use]
            pub fn unit(self) -> MetricUnit {
                match self {
                    Self::Own(_) => MetricUnit::Count,
                    $(Self::$variant => MetricUnit::$unit,)*
                }
            }

            /// Returns the way in which the values are obtained.
            #[must_use]
            pub fn kind(self) -> MetricKind {
                match self { Self::Own(_) => MetricKind::Value, $(Self::$variant => $kind,)* }
            }

            /// Returns a description in one sentence.
            #[must_use]
            pub fn doc(self) -> &'static str {
                match self {
                    Self::Own(_) => "Metric that agents report themselves.",
                    $(Self::$variant => $doc,)*
                }
            }
        }
    };
}

metrics! {
    Cpu "cpu" Node Percent MetricKind::Value,
        "CPU usage of the machine.";
    Memory "memory" Node Bytes MetricKind::Value,
        "Memory usage of the machine.";
    MemoryShare "memory_share" Node Percent MetricKind::Value,
        "Share of the machine's memory in use.";
    DiskFree "disk_free" Node Bytes MetricKind::Value,
        "Free space on the volume of the data folder.";
    DiskShare "disk_share" Node Percent MetricKind::Value,
        "Share of the volume of the data folder in use.";
    DiskRead "disk_read" Node BytesPerSecond MetricKind::Value,
        "Disk reads of the machine; only on Linux and macOS.";
    DiskWrite "disk_write" Node BytesPerSecond MetricKind::Value,
        "Disk writes of the machine; only on Linux and macOS.";
    NetworkIn "network_in" Node BytesPerSecond MetricKind::Value,
        "Received network traffic, without loopback; only on Linux and macOS.";
    NetworkOut "network_out" Node BytesPerSecond MetricKind::Value,
        "Sent network traffic, without loopback; only on Linux and macOS.";
    ProcessCpu "process_cpu" Node Percent MetricKind::Value,
        "CPU usage of Covey itself, in percent of one processor; only on Linux and macOS.";
    ProcessMemory "process_memory" Node Bytes MetricKind::Value,
        "Resident memory of Covey itself; only on Linux and macOS.";
    Agents "agents" Node Count MetricKind::Value,
        "Agents on the computer.";
    Messages "messages" Node PerSecond MetricKind::Value,
        "Messages handled by agents of the computer, including failures.";
    Errors "errors" Node PerSecond MetricKind::Value,
        "Failed messages to agents of the computer: errors, timeouts and lost answers.";
    ClockOffset "clock_offset" Node Milliseconds MetricKind::Value,
        "Median offset of other computers' clocks from the clock of the computer.";
    LatencyP50 "latency_p50" Node Milliseconds MetricKind::Quantile(5_000),
        "Median response time of agents of the computer.";
    LatencyP95 "latency_p95" Node Milliseconds MetricKind::Quantile(9_500),
        "95th percentile of the response time of agents of the computer.";
    LatencyP99 "latency_p99" Node Milliseconds MetricKind::Quantile(9_900),
        "99th percentile of the response time of agents of the computer.";
    AgentCpu "agent_cpu" Agent Percent MetricKind::Value,
        "CPU usage of the agent, in percent of one processor; only for programs.";
    AgentMemory "agent_memory" Agent Bytes MetricKind::Value,
        "Resident memory of the agent's processes; only for programs.";
    AgentMailbox "agent_mailbox" Agent Count MetricKind::Value,
        "Queued and running messages of the agent.";
    AgentMessages "agent_messages" Agent PerSecond MetricKind::Value,
        "Messages handled by the agent, including failures.";
    AgentErrors "agent_errors" Agent PerSecond MetricKind::Value,
        "Failed messages to the agent, and its responses with a status of 500 or above.";
    AgentRestarts "agent_restarts" Agent Count MetricKind::Value,
        "Crashes of the agent on this computer since Covey started.";
    AgentLatencyP50 "agent_latency_p50" Agent Milliseconds MetricKind::Quantile(5_000),
        "Median response time of the agent.";
    AgentLatencyP95 "agent_latency_p95" Agent Milliseconds MetricKind::Quantile(9_500),
        "95th percentile of the response time of the agent.";
    AgentLatencyP99 "agent_latency_p99" Agent Milliseconds MetricKind::Quantile(9_900),
        "99th percentile of the response time of the agent.";
    AgentRequests "agent_requests" Agent PerSecond MetricKind::Value,
        "Requests to the service, by all gateways.";
    AgentSuccesses "agent_successes" Agent PerSecond MetricKind::Value,
        "Responses of the service with a status below 300.";
    AgentRedirects "agent_redirects" Agent PerSecond MetricKind::Value,
        "Responses of the service with a status 3xx.";
    AgentClientErrors "agent_client_errors" Agent PerSecond MetricKind::Value,
        "Responses of the service with a status 4xx.";
    AgentServerErrors "agent_server_errors" Agent PerSecond MetricKind::Value,
        "Responses with a status 5xx, of the service or of a gateway that did not reach it.";
    AgentConnections "agent_connections" Agent Count MetricKind::Value,
        "Open connections to the service through gateways, including requests in flight.";
    AgentTokens "agent_tokens" Agent PerSecond MetricKind::Value,
        "Tokens that the model server wrote.";
    CpuTemperature "cpu_temperature" Node Celsius MetricKind::Value,
        "Temperature of the CPU; only on Linux.";
    GpuLoad "gpu_load" Node Percent MetricKind::Value,
        "Load of the busiest GPU.";
    GpuMemoryShare "gpu_memory_share" Node Percent MetricKind::Value,
        "Share of the video memory of all GPUs in use.";
    GpuTemperature "gpu_temperature" Node Celsius MetricKind::Value,
        "Temperature of the hottest GPU.";
}

impl MetricUnit {
    /// Returns the symbol for display.
    #[must_use]
    pub fn symbol(self) -> &'static str {
        match self {
            Self::Percent => "%",
            Self::Bytes => "B",
            Self::BytesPerSecond => "B/s",
            Self::PerSecond => "/s",
            Self::Count => "",
            Self::Milliseconds => "ms",
            Self::Celsius => "°C",
        }
    }
}

impl Metric {
    /// Returns `true` if the metric counts events or bytes per second, and so has a total.
    #[must_use]
    pub fn is_rate(self) -> bool {
        matches!(self.unit(), MetricUnit::PerSecond | MetricUnit::BytesPerSecond)
    }

    /// Finds a metric of this kind of subject by its name, in which `agent_` may be omitted. For
    /// agents, any other short name denotes a metric that the agent reports itself.
    #[must_use]
    pub fn find(name: &str, subject_kind: MetricSubject) -> Option<Self> {
        let prefixed_name = format!("agent_{name}");
        for &metric in Self::ALL {
            let has_name = metric.name() == name || metric.name() == prefixed_name;
            if has_name && metric.subject_kind() == subject_kind {
                return Some(metric);
            }
        }

        // Only agents report metrics of their own, and never under the name of a built-in metric.
        let is_reserved = Self::ALL.iter().any(|metric| metric.name() == name);
        if subject_kind != MetricSubject::Agent || is_reserved {
            return None;
        }
        name.parse().ok().map(Self::Own)
    }
}

impl std::str::FromStr for Metric {
    type Err = UnknownMetric;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        Self::find(name, MetricSubject::Node)
            .or_else(|| Self::find(name, MetricSubject::Agent))
            .ok_or_else(|| UnknownMetric { name: name.to_owned() })
    }
}

/// Error: no metric can have this name; `covey metric ls` prints all names.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no metric {name}")]
pub struct UnknownMetric {
    pub name: String,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_names_denote_metrics_that_agents_report() {
        let self_reported = |name: &str| Some(Metric::Own(name.parse().unwrap()));

        assert_eq!(Metric::find("cpu", MetricSubject::Node), Some(Metric::Cpu));
        assert_eq!(Metric::find("cpu", MetricSubject::Agent), Some(Metric::AgentCpu));
        assert_eq!(Metric::find("agent_cpu", MetricSubject::Agent), Some(Metric::AgentCpu));
        assert_eq!(Metric::find("queue", MetricSubject::Agent), self_reported("queue"));
        assert_eq!(Metric::find("queue", MetricSubject::Node), None);
        assert_eq!(Metric::find("agents", MetricSubject::Agent), None);
        assert_eq!(
            ["cpu", "mailbox", "queue"].map(|name| name.parse::<Metric>().ok()),
            [Some(Metric::Cpu), Some(Metric::AgentMailbox), self_reported("queue")]
        );
    }
}
