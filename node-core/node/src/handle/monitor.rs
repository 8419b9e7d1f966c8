//! Metrics and traces of any node, and alerts.

use std::time::{Duration, Instant};

use covey_core::monitor::AlertView;
use covey_os::clock;
use covey_types::NodeId;

use super::NodeHandle;
use crate::{
    base::requests::AskError,
    observe::monitor::{MetricAnswer, MetricQuestion, decode, encode},
};

impl NodeHandle {
    /// Timeout for another node to read a day of metrics.
    const MEASURED_TIMEOUT: Duration = Duration::from_secs(5);
    /// Timeout for another node to read its traces or its links, which are in memory.
    const TRACED_TIMEOUT: Duration = Duration::from_secs(1);

    /// Returns metrics, traces or links of a node; `None` if the node is unreachable, cannot answer
    /// or times out.
    pub async fn measured(&self, node: NodeId, question: MetricQuestion) -> Option<MetricAnswer> {
        if node == self.id {
            return self.parts.monitor.answer(question).await.ok();
        }
        let timeout = match question {
            MetricQuestion::Traces | MetricQuestion::Spans(_) | MetricQuestion::Links => {
                Self::TRACED_TIMEOUT
            }
            MetricQuestion::Clock
            | MetricQuestion::Series(..)
            | MetricQuestion::Latest
            | MetricQuestion::Averages(_)
            | MetricQuestion::Methods(_)
            | MetricQuestion::State(_)
            | MetricQuestion::Log { .. }
            | MetricQuestion::Models => Self::MEASURED_TIMEOUT,
        };
        let asked = encode(&question)?;
        let (began, clock_us) = (Instant::now(), clock::wall_micros());
        let answer = self.parts.rpc.question(node, &asked, timeout).await?;
        let took = began.elapsed();
        decode(&answer).map(|answer: MetricAnswer| answer.on_this_clock(clock_us, took))
    }

    /// Returns the latest alert of each rule and subject in the cluster, active ones first.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn alerts(&self) -> Result<Vec<AlertView>, AskError> {
        self.read(|node| node.alerts(clock::wall())).await
    }
}
