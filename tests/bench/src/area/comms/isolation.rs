//! Effect of a sleeping agent on the callers of another agent.
//!
//! The callers run all the time. Short windows with and without calls to the sleeping agent
//! alternate. The order within each pair of windows alternates too, so that other load on the
//! machine affects both kinds equally.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};

use covey_node::{NodeHandle, rpc::RpcCall};
use tokio::task::{JoinHandle, JoinSet};

use super::{super::RUNS, LOCAL_CALLERS};
use crate::{error::BenchError, machine::float};

/// Length of a window, which spans a few sleeps of 100 ms.
const WINDOW: Duration = Duration::from_millis(250);
/// Pairs of windows in a run.
const PAIRS: usize = 10;

/// Call rate with the sleeping agent relative to the rate without, for each measured run.
pub(super) async fn ratios(
    node: &NodeHandle,
    local_call: &RpcCall,
    slow_call: &RpcCall,
) -> Result<Vec<f64>, BenchError> {
    let callers = Callers::start(node, local_call);
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let mut rate_without_sleeper = 0.0;
        let mut rate_with_sleeper = 0.0;
        for pair in 0..PAIRS {
            if pair % 2 == 0 {
                rate_without_sleeper += callers.rate().await;
            }
            let sleeper = Sleeper::start(node, slow_call);
            rate_with_sleeper += callers.rate().await;
            sleeper.end().await?;
            if pair % 2 == 1 {
                rate_without_sleeper += callers.rate().await;
            }
        }
        ratios.extend((run > 0).then_some(rate_with_sleeper / rate_without_sleeper));
    }
    callers.end().await?;
    Ok(ratios)
}

/// Concurrent callers that call again after each answer.
struct Callers {
    tasks: JoinSet<Result<(), BenchError>>,
    response_counts: Vec<Arc<AtomicU32>>,
    should_stop: Arc<AtomicBool>,
}

impl Callers {
    fn start(node: &NodeHandle, call: &RpcCall) -> Self {
        let should_stop = Arc::new(AtomicBool::new(false));
        let response_counts: Vec<Arc<AtomicU32>> =
            (0..LOCAL_CALLERS).map(|_| Arc::default()).collect();
        let mut tasks = JoinSet::new();
        for counter in &response_counts {
            let node = node.clone();
            let call = call.clone();
            let counter = Arc::clone(counter);
            let should_stop = Arc::clone(&should_stop);
            tasks.spawn(async move {
                while !should_stop.load(Ordering::Relaxed) {
                    node.call(call.clone()).await?;
                    counter.fetch_add(1, Ordering::Relaxed);
                }
                Ok(())
            });
        }
        Self { tasks, response_counts, should_stop }
    }

    /// Answers per second during a window.
    async fn rate(&self) -> f64 {
        let started_at = Instant::now();
        let count_before = self.count();
        tokio::time::sleep(WINDOW).await;
        float(self.count().wrapping_sub(count_before)) / started_at.elapsed().as_secs_f64()
    }

    fn count(&self) -> u32 {
        let counts = self.response_counts.iter().map(|count| count.load(Ordering::Relaxed));
        counts.fold(0, u32::wrapping_add)
    }

    async fn end(mut self) -> Result<(), BenchError> {
        self.should_stop.store(true, Ordering::Relaxed);
        while let Some(caller) = self.tasks.join_next().await {
            caller.map_err(|_| caller_ended_error())??;
        }
        Ok(())
    }
}

/// Caller of the sleeping agent.
struct Sleeper {
    task: JoinHandle<Result<(), BenchError>>,
    should_stop: Arc<AtomicBool>,
}

impl Sleeper {
    fn start(node: &NodeHandle, slow_call: &RpcCall) -> Self {
        let should_stop = Arc::new(AtomicBool::new(false));
        let node = node.clone();
        let slow_call = slow_call.clone();
        let stop_flag = Arc::clone(&should_stop);
        let task = tokio::spawn(async move {
            while !stop_flag.load(Ordering::Relaxed) {
                node.call(slow_call.clone()).await?;
            }
            Ok(())
        });
        Self { task, should_stop }
    }

    /// Waits for the last sleep to end.
    async fn end(self) -> Result<(), BenchError> {
        self.should_stop.store(true, Ordering::Relaxed);
        self.task.await.map_err(|_| caller_ended_error())?
    }
}

/// Returns the error for a caller task that panicked; the panic has printed its cause.
fn caller_ended_error() -> BenchError {
    BenchError::Ended { node: "a caller".to_owned() }
}
