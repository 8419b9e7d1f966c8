//! Queries between nodes: metrics, traces, details of agents, and the log of the node.

use std::time::Duration;

use covey_core::{
    Node,
    monitor::{Metric, Point, SeriesQuery, SubjectSeries},
    node::{LinkView, NodeState},
};
use covey_types::{Name, NodeId, Wall, alert::Subject, certificate::Role, ids::TraceId, wire};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::clocks;
use crate::{
    observe::{
        inspect::{AgentStateText, MethodProfile},
        traces::{TraceSpan, TraceSummary},
    },
    serve::models::ModelReport,
};

/// Protocol version, raised by incompatible changes.
const VERSION: u8 = 3;

/// Metric query to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetricQuestion {
    /// Wall clock.
    Clock,
    /// Time series.
    Series(SeriesSubjects, SeriesQuery),
    /// Latest value of each metric for every subject.
    Latest,
    /// Newest traces.
    Traces,
    /// Spans of a trace.
    Spans(TraceId),
    /// Links to the other members.
    Links,
    /// Average of each metric for every subject over a number of seconds.
    Averages(u32),
    /// Calls of each method of an agent.
    Methods(Name),
    /// Exported state of an agent.
    State(Name),
    /// Newest lines of the node's log.
    Log {
        /// Maximum number of lines.
        lines: u32,
        /// Text that the lines contain, regardless of case.
        search: String,
    },
    /// Models of the node's servers, and its requests to all servers.
    Models,
}

/// Subjects of a time-series query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeriesSubjects {
    /// The node.
    Node,
    /// One agent, for the time it ran on the node.
    Agent(Name),
    /// All agents that ran on the node.
    Agents,
}

/// Response to a metric query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MetricAnswer {
    /// Wall clock.
    Clock(Wall),
    /// Time series; subjects without data are omitted.
    Series(Vec<SubjectSeries>),
    /// The requested points exceed the maximum for a response.
    TooMuch {
        points: u64,
        /// Maximum number of points.
        max: u64,
    },
    /// Latest values.
    Latest(Vec<(Subject, Vec<(Metric, f32)>)>),
    /// Newest traces.
    Traces {
        /// Wall clock in microseconds.
        clock_us: u64,
        traces: Vec<TraceSummary>,
    },
    /// Spans of a trace.
    Spans {
        /// Wall clock in microseconds.
        clock_us: u64,
        spans: Vec<TraceSpan>,
    },
    /// Links to the other members.
    Links(Vec<MemberLink>),
    /// Averages.
    Averages(Vec<(Subject, Vec<MetricValue>)>),
    /// Calls of each method of an agent; empty if the node does not run the agent.
    Methods(Vec<MethodProfile>),
    /// State of an agent; `None` if the agent exports none, or not in time.
    State(Option<AgentStateText>),
    /// Lines of the node's log, oldest first.
    Log(Vec<String>),
    /// Models of the node's servers, and its requests to all servers.
    Models(ModelReport),
}

/// Value of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct MetricValue {
    pub metric: Metric,
    /// Value in the unit of the metric.
    pub value: f32,
    /// Change of an average since the preceding time span of equal length; `None` for latest values
    /// and without an earlier measurement.
    pub change: Option<f32>,
}

/// Link to a member, as the reporting node measures it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MemberLink {
    pub node: NodeId,
    /// Liveness, as judged by the reporting node.
    pub state: NodeState,
    /// Quality of the connection; `None` while disconnected.
    pub link: Option<LinkView>,
    /// Agent messages sent per second.
    pub sent_per_s: u32,
    /// Agent messages received per second.
    pub received_per_s: u32,
}

impl MetricQuestion {
    /// Returns `true` for a question that this node answers to operators alone, as the commands do.
    pub(super) fn is_for_operators(&self) -> bool {
        matches!(self, Self::State(_) | Self::Log { .. })
    }
}

/// Returns `true` if a member is an operator.
pub(super) fn is_operator(node: &Node, member: NodeId) -> bool {
    node.members().any(|(other, role, _)| other == member && role >= Role::Operator)
}

impl MetricAnswer {
    /// Maximum number of points in a response: seventeen bytes each, in a frame of one mebibyte.
    pub const MAX_POINTS: u64 = 50_000;
    /// Maximum encoded size of a point.
    const POINT: usize = size_of::<Point>() + 1;

    /// Converts the times of traces from the clock of another node to the clock of this node. The
    /// query was sent at `began_us`, and took `took`.
    pub(crate) fn on_this_clock(mut self, began_us: u64, took: Duration) -> Self {
        let corrected = |clock_us: u64, time_us: u64| {
            let offset = clocks::offset_us(clock_us, began_us, took);
            time_us.saturating_add_signed(offset.saturating_neg())
        };
        #[expect(clippy::wildcard_enum_match_arm, reason = "no others need a correction")]
        match &mut self {
            Self::Traces { clock_us, traces } => {
                let times = traces.iter_mut().map(|trace| &mut trace.start_us);
                times.for_each(|time| *time = corrected(*clock_us, *time));
            }
            Self::Spans { clock_us, spans } => {
                let times = spans.iter_mut().map(|span| &mut span.start_us);
                times.for_each(|time| *time = corrected(*clock_us, *time));
            }
            _ => {}
        }
        self
    }
}

const _: () = assert!(
    MetricAnswer::POINT as u64 * MetricAnswer::MAX_POINTS < crate::rpc::MAX_BODY_LEN as u64
);

/// Encodes a query or a response.
pub(crate) fn encode<T: Serialize>(what: &T) -> Option<Vec<u8>> {
    wire::extend(vec![VERSION], what).ok()
}

/// Decodes a query or a response; `None` for other versions and invalid data.
pub(crate) fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Option<T> {
    let (version, body) = bytes.split_first()?;
    (*version == VERSION).then(|| wire::from_bytes(body).ok())?
}

#[cfg(test)]
mod tests {
    use covey_sim::corpus::check;

    use super::*;

    #[test]
    fn every_stored_request_encoding_is_read() {
        check(
            "question",
            |from| MetricQuestion::deserialize(from),
            |it| encode(it).unwrap(),
            decode,
        );
    }

    #[test]
    fn every_stored_response_encoding_is_read() {
        check("measures", |from| MetricAnswer::deserialize(from), |it| encode(it).unwrap(), decode);
    }
}
