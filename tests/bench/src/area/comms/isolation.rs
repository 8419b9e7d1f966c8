//! Effect of a sleeping agent on the callers of another agent.
//!
//! The callers never stop. Short windows with and without the sleeping agent alternate, and so does
//! the
//! order within each pair, so that other load on the machine affects both equally.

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

/// Length of a window: some sleeps.
const WINDOW: Duration = Duration::from_millis(250);
/// Pairs of windows in a run.
const PAIRS: usize = 10;

/// Call rate with the sleeping agent relative to the rate without, for each measured run.
pub(super) async fn ratios(
    node: &NodeHandle,
    near: &RpcCall,
    slow: &RpcCall,
) -> Result<Vec<f64>, BenchError> {
    let callers = Callers::start(node, near);
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let mut without = 0.0;
        let mut with = 0.0;
        for pair in 0..PAIRS {
            if pair % 2 == 0 {
                without += callers.rate().await;
            }
            let sleeper = Sleeper::start(node, slow);
            with += callers.rate().await;
            sleeper.end().await?;
            if pair % 2 == 1 {
                without += callers.rate().await;
            }
        }
        ratios.extend((run > 0).then_some(with / without));
    }
    callers.end().await?;
    Ok(ratios)
}

/// Concurrent callers that call again after each answer.
struct Callers {
    tasks: JoinSet<Result<(), BenchError>>,
    answered: Vec<Arc<AtomicU32>>,
    ending: Arc<AtomicBool>,
}

impl Callers {
    fn start(node: &NodeHandle, call: &RpcCall) -> Self {
        let ending = Arc::new(AtomicBool::new(false));
        let answered: Vec<Arc<AtomicU32>> = (0..LOCAL_CALLERS).map(|_| Arc::default()).collect();
        let mut tasks = JoinSet::new();
        for answered in &answered {
            let node = node.clone();
            let call = call.clone();
            let answered = Arc::clone(answered);
            let ending = Arc::clone(&ending);
            tasks.spawn(async move {
                while !ending.load(Ordering::Relaxed) {
                    node.call(call.clone()).await?;
                    answered.fetch_add(1, Ordering::Relaxed);
                }
                Ok(())
            });
        }
        Self { tasks, answered, ending }
    }

    /// Answers per second during a window.
    async fn rate(&self) -> f64 {
        let begun = Instant::now();
        let before = self.count();
        tokio::time::sleep(WINDOW).await;
        float(self.count().wrapping_sub(before)) / begun.elapsed().as_secs_f64()
    }

    fn count(&self) -> u32 {
        let counts = self.answered.iter().map(|count| count.load(Ordering::Relaxed));
        counts.fold(0, u32::wrapping_add)
    }

    async fn end(mut self) -> Result<(), BenchError> {
        self.ending.store(true, Ordering::Relaxed);
        while let Some(caller) = self.tasks.join_next().await {
            caller.map_err(|_| ended())??;
        }
        Ok(())
    }
}

/// Caller of the sleeping agent.
struct Sleeper {
    task: JoinHandle<Result<(), BenchError>>,
    ending: Arc<AtomicBool>,
}

impl Sleeper {
    fn start(node: &NodeHandle, slow: &RpcCall) -> Self {
        let ending = Arc::new(AtomicBool::new(false));
        let node = node.clone();
        let slow = slow.clone();
        let end = Arc::clone(&ending);
        let task = tokio::spawn(async move {
            while !end.load(Ordering::Relaxed) {
                node.call(slow.clone()).await?;
            }
            Ok(())
        });
        Self { task, ending }
    }

    /// Waits for the last sleep to end.
    async fn end(self) -> Result<(), BenchError> {
        self.ending.store(true, Ordering::Relaxed);
        self.task.await.map_err(|_| ended())?
    }
}

fn ended() -> BenchError {
    BenchError::Ended { node: "a caller".to_owned() }
}
