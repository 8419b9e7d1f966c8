//! Running adoptions and releases, at most one for each stack.
//!
//! An adoption moves a stack of containers from Compose to Covey, and a release moves it back.
//! `Stacks` tracks the progress and the failures of these operations. The task that performs one
//! holds a `StackOperation`, which keeps other tasks away from the stack's journal entry.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use covey_import::ImportedAgent;
use covey_node::{
    base::Base,
    control::{Control, step},
    driver::ProblemSource,
};
use covey_node_logic::{
    Command, Node,
    problems::{ProblemKind, ProblemView},
    procedures::{JournalEntry, Next, Procedure, StackStep},
};
use covey_os::clock::Clock;
use covey_runner::{ComposeEngine, CopyProgress, OldContainer};
use covey_types::{Name, alert::Subject};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};
use ts_rs::TS;

use super::journal::Journal;

/// Interval at which a waiting procedure is polled; short compared with the start of a container.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Longest wait of a release for a node that has just started: the snapshot of a folder that a crash
/// left open reads all files that have changed.
const START_WAIT: Duration = Duration::from_mins(2);
/// Time for which a failure is listed, unless another attempt begins.
const FAILURE_TTL: Duration = Duration::from_hours(24);

/// Progress of an adoption or a release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StackProgress {
    pub name: Name,
    pub step: StackStep,
    /// Description of the step for people.
    pub text: String,
    /// Bytes that are copied, and all bytes; `None` unless a copy of a known size is under way.
    pub bytes: Option<(u64, u64)>,
}

/// Operations and problems of this node's stacks; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Stacks {
    pub(super) base: Arc<Base>,
    pub(super) journal: Journal,
    state: Arc<Mutex<StacksState>>,
}

#[derive(Debug, Default)]
struct StacksState {
    running: BTreeMap<Name, RunningOperation>,
    failures: BTreeMap<Name, RecentFailure>,
    /// Problems about containers outside of Covey that use the files of a stack.
    foreign_containers: Vec<ProblemView>,
    /// `true` once each operation that an earlier process left unfinished has had an attempt.
    has_recovered: bool,
}

/// Progress of an operation that is under way.
#[derive(Debug)]
struct RunningOperation {
    step: StackStep,
    copy: Arc<CopyProgress>,
}

/// Failed operation, which is listed as a problem until `FAILURE_TTL` has passed.
#[derive(Debug)]
struct RecentFailure {
    problem: ProblemView,
    at: Instant,
}

/// Exclusive claim on the journal entry of a stack; released on drop.
#[derive(Debug)]
pub(crate) struct StackOperation {
    pub(super) stacks: Stacks,
    pub(crate) name: Name,
    copy: Arc<CopyProgress>,
    /// Clock for the timeouts of procedures.
    clock: Clock,
}

impl Stacks {
    pub(super) fn new(base: &Base, journal: Journal) -> Self {
        let base = Arc::new(base.clone());
        Self { base, journal, state: Arc::default() }
    }

    /// Returns the stacks of a node that was started with this extension.
    pub(crate) fn of(control: &Control) -> Result<&Self, String> {
        control.state().map_err(step::explain)
    }

    /// Begins an operation, unless an earlier one is unfinished.
    pub(crate) async fn begin(&self, name: &Name, step: StackStep) -> io::Result<StackOperation> {
        let busy = || io::Error::other("an earlier adoption or release is still in progress");
        let operation = self.claim(name, step).ok_or_else(busy)?;
        // A leftover entry belongs to an interrupted operation, which has to be recovered first.
        if self.journal.read(name).await?.is_some() {
            return Err(busy());
        }

        operation.clear_failure();
        Ok(operation)
    }

    /// Waits, for at most `START_WAIT`, until a node that has just started knows the state of the
    /// stacks `names`, or of all stacks. Before that, it would take outdated folders for current.
    pub(crate) async fn await_known_state(&self, names: Option<Vec<Name>>) {
        let is_known = move |node: &Node| {
            let mut stacks = node.specs().filter(|spec| {
                spec.compose_project().is_some()
                    && names.as_ref().is_none_or(|names| names.contains(&spec.name))
            });
            stacks.all(|spec| node.has_caught_up() && !node.is_closing_folder(&spec.name))
        };

        let deadline = Instant::now() + START_WAIT;
        while Instant::now() < deadline {
            let has_recovered = self.state.lock().has_recovered;
            if has_recovered && self.base.requests.read(is_known.clone()).await.unwrap_or(true) {
                return;
            }
            sleep(CHECK_INTERVAL).await;
        }
    }

    pub(super) fn set_recovered(&self) {
        self.state.lock().has_recovered = true;
    }

    /// Cancels the copy of a stack's data, which makes its operation fail. Returns `false` if no
    /// copy is under way.
    pub(crate) fn cancel_copy(&self, name: &Name) -> bool {
        let state = self.state.lock();
        let Some(RunningOperation { step: StackStep::Copying, copy }) = state.running.get(name)
        else {
            return false;
        };

        copy.cancel();
        true
    }

    /// Returns the progress of the running operations.
    pub(crate) fn progress(&self) -> Vec<StackProgress> {
        let state = self.state.lock();

        let mut progress = Vec::new();
        for (name, RunningOperation { step, copy }) in &state.running {
            let is_copying = *step == StackStep::Copying && copy.total_bytes() > 0;
            let bytes = if is_copying {
                Some((copy.done_bytes(), copy.total_bytes()))
            } else {
                None
            };
            progress.push(StackProgress {
                name: name.clone(),
                step: *step,
                text: step.text().to_owned(),
                bytes,
            });
        }

        progress
    }

    /// Claims the journal entry of a stack; `None` if another operation holds it.
    pub(super) fn claim(&self, name: &Name, step: StackStep) -> Option<StackOperation> {
        let mut state = self.state.lock();
        if state.running.contains_key(name) {
            return None;
        }

        let copy = Arc::<CopyProgress>::default();
        state
            .running
            .insert(name.clone(), RunningOperation { step, copy: Arc::clone(&copy) });
        Some(StackOperation {
            stacks: self.clone(),
            name: name.clone(),
            copy,
            clock: Clock::start(),
        })
    }

    pub(super) fn set_foreign_containers(&self, problems: Vec<ProblemView>) {
        self.state.lock().foreign_containers = problems;
    }
}

impl ProblemSource for Stacks {
    /// Returns a problem for each recent failure, and for each stack whose files are used by a
    /// container outside of Covey.
    fn problems(&self) -> Vec<ProblemView> {
        let mut state = self.state.lock();
        state.failures.retain(|_, failure| failure.at.elapsed() < FAILURE_TTL);

        let failures = state.failures.values().map(|failure| &failure.problem);
        failures.chain(&state.foreign_containers).cloned().collect()
    }
}

impl StackOperation {
    /// Shows `step` as the progress.
    pub(crate) fn enter(&self, step: StackStep) {
        tracing::info!(stack = %self.name, ?step, "hand-over enters a step");
        let running = RunningOperation { step, copy: Arc::clone(&self.copy) };
        self.stacks.state.lock().running.insert(self.name.clone(), running);
    }

    /// Copies the stack's data into the snapshot store while the stack still runs, so that the
    /// first snapshot is quick. Then enters the step `next`, from which on the user can no longer
    /// cancel.
    pub(crate) async fn precopy(&self, next: StackStep) -> io::Result<()> {
        let result = self
            .stacks
            .base
            .host
            .precopy(&self.name, Arc::clone(&self.copy))
            .await;
        self.enter(if result.is_ok() { next } else { StackStep::Undoing });

        // Checked after the step has changed, so that a last-moment cancellation is not missed.
        if self.copy.is_cancelled() {
            return Err(io::Error::other("the copy was cancelled"));
        }
        result
    }

    /// Replaces the journal entry durably.
    pub(crate) async fn record(&self, entry: &JournalEntry<OldContainer>) -> io::Result<()> {
        self.stacks.journal.write(&self.name, entry).await
    }

    /// Executes a command as if this node's user had given it.
    pub(crate) async fn execute(&self, command: Command) -> io::Result<()> {
        let Base { id, requests, .. } = &*self.stacks.base;
        requests
            .command(*id, command)
            .await
            .map(drop)
            .map_err(io::Error::other)
    }

    /// Returns the next actions of a procedure as soon as it has any; `None` at its end.
    pub(crate) async fn next_actions<P>(
        &self,
        procedure: &mut P,
    ) -> io::Result<Option<Vec<P::Action>>>
    where
        P: Procedure + Clone + Send + 'static,
        P::Action: Send,
    {
        loop {
            // Only the event loop can read the node, so the procedure takes its step there.
            let mut stepped = procedure.clone();
            let now = self.clock.now().at;
            let step = self.stacks.base.requests.read(move |node| {
                let next = stepped.step(node, now);
                (stepped, next)
            });
            let (stepped, next) = step.await.map_err(io::Error::other)?;
            *procedure = stepped;

            match next.map_err(io::Error::other)? {
                Next::Act(actions) => return Ok(Some(actions)),
                Next::Wait => sleep(CHECK_INTERVAL).await,
                Next::Done => return Ok(None),
            }
        }
    }

    /// Waits until this computer runs none of the containers of the stopped agent. Returns the
    /// number of its stopped containers that were not removed.
    pub(crate) async fn await_containers(&self) -> io::Result<usize> {
        // A timeout is no error here, because the remaining containers are counted below.
        let removal = self.stacks.base.host.remove_containers(&self.name);
        let _ = timeout(ImportedAgent::START_TIMEOUT, removal).await;

        let (running, total) = ComposeEngine::find().await?.count_own(&self.name).await?;
        if running > 0 {
            return Err(io::Error::other("its containers do not stop"));
        }

        Ok(total)
    }

    /// Builds the problem that tells the user that this operation has failed.
    pub(super) fn problem(&self, text: String) -> ProblemView {
        ProblemView::new(ProblemKind::OperationFailed, Subject::Agent(self.name.clone()), text)
    }

    pub(super) fn set_failure(&self, problem: ProblemView) {
        let failure = RecentFailure { problem, at: Instant::now() };
        self.stacks.state.lock().failures.insert(self.name.clone(), failure);
    }

    pub(super) fn clear_failure(&self) {
        self.stacks.state.lock().failures.remove(&self.name);
    }
}

impl Drop for StackOperation {
    fn drop(&mut self) {
        self.copy.cancel();
        self.stacks.state.lock().running.remove(&self.name);
    }
}
