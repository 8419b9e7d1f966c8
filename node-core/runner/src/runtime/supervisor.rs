//! Supervision of a program or container whose process has been created.
//!
//! The supervisor watches for everything that ends an instance: its exit, a failure that its pipes
//! or ports signal, an order of the host, and the timeouts of the start and of calls. It only
//! returns a `Verdict`; the runtime then does the stopping or killing.

use std::{pin::pin, sync::atomic::Ordering, time::Duration};

use covey_types::agent::{
    ExitReason, LogStream, Runtime,
    wait::{ClientAccess, StartProgress},
};
use tokio::{
    sync::{mpsc, oneshot},
    time,
};

use super::{
    lifecycle::{Signal, TerminateOrder},
    resources::RunContext,
    start_timeout::ProgramStart,
};
use crate::log::InstanceLog;

/// Supervisor of one program or container, from its start until its end.
#[derive(Debug)]
pub(crate) struct Supervisor {
    /// Reports from the tasks that watch the program's pipes and ports.
    pub(crate) signals: mpsc::Receiver<Signal>,
    /// Tells the task that writes the program's input that messages may follow `initialize`.
    /// `None` once the program has started.
    ready: Option<oneshot::Sender<()>>,
    /// Start timeout; `None` once the program has started.
    start: Option<ProgramStart>,
}

/// Reason for the end of the supervision.
#[derive(Debug)]
pub(crate) enum Verdict {
    /// The program has ended.
    Ended,
    /// The program must be killed.
    Kill(ExitReason),
    /// The program must be stopped, and killed after the grace period.
    Stop(Duration, ExitReason),
}

impl Supervisor {
    pub(crate) fn new(
        signals: mpsc::Receiver<Signal>,
        ready: oneshot::Sender<()>,
        start: ProgramStart,
    ) -> Self {
        Self { signals, ready: Some(ready), start: Some(start) }
    }

    /// Returns `true` once the program has started, or a stop has cut its start short.
    pub(crate) fn has_started(&self) -> bool {
        self.ready.is_none()
    }

    /// Waits until the program has ended or must end. The future `ended` must complete when the
    /// program exits. Calls `started` once the program has started.
    pub(crate) async fn follow(
        &mut self,
        context: RunContext<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
        ended: impl Future<Output = ()> + Send,
    ) -> Verdict {
        let limit = Duration::from_millis(context.instance.limits.handle_ms);
        // Check at least four times per time limit, so that an overdue call is detected soon.
        let period = (limit / 4).clamp(Duration::from_millis(1), Duration::from_millis(250));
        let mut ticks = time::interval(period);
        ticks.set_missed_tick_behavior(time::MissedTickBehavior::Delay);

        let mut ended = pin!(ended);
        loop {
            tokio::select! {
                () = &mut ended => return Verdict::Ended,
                Some(signal) = self.signals.recv() => match signal {
                    Signal::Failed(reason) => {
                        // Dropping `ready` releases the writer, so that it can send `shutdown`.
                        self.ready = None;
                        context.instance.refuse_calls();
                        return Verdict::Stop(context.spec.stop_grace(), reason);
                    }
                    Signal::Ready => self.on_ready(context, &mut *started),
                },
                order = orders.recv() => match order {
                    Some(TerminateOrder::Kill(reason)) => return Verdict::Kill(reason),
                    Some(TerminateOrder::Stop(grace)) => {
                        context.instance.wait_for_expected_requests().await;

                        // As above, this releases the writer.
                        self.ready = None;
                        return Verdict::Stop(grace, ExitReason::Stopped);
                    }
                    None => return Verdict::Kill(ExitReason::Stopped),
                },
                _ = ticks.tick() => {
                    if let Some(reason) = self.check_timeouts(context) {
                        return Verdict::Kill(reason);
                    }

                    // An idle program needs no check for a whole `limit`, because even a call that
                    // begins right now cannot be overdue any sooner.
                    if self.has_started() && context.mailbox.is_idle() {
                        ticks.reset_after(limit);
                    }
                }
            }
        }
    }

    /// Completes the start, and lets messages flow to the program.
    fn on_ready(&mut self, context: RunContext<'_>, started: impl FnOnce()) {
        let Some(ready) = self.ready.take() else { return };

        self.start = None;
        *context.instance.start_progress.lock() = None;
        context.mailbox.open();
        started();

        // Not every program has a writer that waits for this.
        let _ = ready.send(());
    }

    /// Returns the exit reason if the start or the oldest call has taken too long.
    fn check_timeouts(&mut self, context: RunContext<'_>) -> Option<ExitReason> {
        if self.has_started() {
            let limit_ms = context.instance.limits.handle_ms;
            if context.mailbox.is_overdue(Duration::from_millis(limit_ms)) {
                return Some(ExitReason::OverTime { limit_ms });
            }
        } else if let Some(start) = &mut self.start {
            let instance = context.instance;
            if start.is_overdue() && !instance.is_start_held.load(Ordering::Acquire) {
                return Some(ExitReason::NotStarted { error: describe_timeout(context) });
            }
            *instance.start_progress.lock() = Some(start_progress(context, start.remaining()));
        }

        None
    }
}

/// Waits for an order to kill an instance that is stopping gracefully, and returns the exit reason.
pub(crate) async fn wait_for_kill_order(orders: &mut mpsc::Receiver<TerminateOrder>) -> ExitReason {
    let start = time::Instant::now();

    loop {
        match orders.recv().await {
            Some(TerminateOrder::Stop(_)) => {}
            // A kill without a specific cause means that the stop has taken too long.
            Some(TerminateOrder::Kill(ExitReason::Stopped)) | None => {
                return ExitReason::stop_timeout(start.elapsed());
            }
            Some(TerminateOrder::Kill(reason)) => return reason,
        }
    }
}

/// Returns the exit reason of an instance that was stopped for `reason`.
///
/// `kill` is the reason for killing the instance, if the graceful stop failed. If a fault caused
/// the stop, the fault remains the exit reason and `kill` is only logged.
pub(crate) fn stop_reason(
    reason: ExitReason,
    kill: Option<ExitReason>,
    log: &InstanceLog,
) -> ExitReason {
    match kill {
        Some(kill) if reason == ExitReason::Stopped => kill,
        Some(kill) => {
            log.write(LogStream::Host, kill.to_string());
            reason
        }
        None => reason,
    }
}

/// Examines the exit of a program that never finished starting. If it shows that the program cannot
/// work on this node, the reason becomes `ExitReason::CannotRun`, so that another node is tried.
///
/// Shells and `env` exit with 127 for a missing program and with 126 for a non-executable one. A
/// container whose image is for another architecture is recognized by its last log line.
pub(crate) fn classify_early_exit(reason: ExitReason, log: &InstanceLog) -> ExitReason {
    const WRONG_ARCHITECTURE_MESSAGE: &str = "exec format error";

    let ExitReason::Exited { code } = reason else {
        return reason;
    };

    let is_wrong_architecture = log
        .last_line()
        .is_some_and(|line| line.to_lowercase().contains(WRONG_ARCHITECTURE_MESSAGE));

    // The line itself stays in the log, because every member gets the reason.
    let error = match code {
        _ if is_wrong_architecture => "it is built for another system (exec format error)",
        126 => "a program that it starts is not executable",
        127 => "a program that it starts is missing",
        _ => return reason,
    };
    ExitReason::CannotRun { error: error.to_owned() }
}

/// Describes a start whose timeout ends after `left`.
fn start_progress(context: RunContext<'_>, left: Duration) -> StartProgress {
    let instance = context.instance;
    if let Some(progress) = instance.project().and_then(|project| project.start_progress(left)) {
        return progress;
    }

    let silences: Vec<_> = instance
        .ports()
        .iter()
        .map(|port| port.local.silence(&format!("port {}", port.own_number())))
        .collect();
    let reason = if context.spec.reads_input() {
        "it has not answered `initialize`".to_owned()
    } else if silences.is_empty() {
        "it is starting".to_owned()
    } else {
        silences.join(", or ")
    };
    StartProgress { reason, left, check_left: None, access: ClientAccess::Unknown }
}

/// Describes a program that did not start in time, and the remedies.
fn describe_timeout(context: RunContext<'_>) -> String {
    let limit = Duration::from_millis(context.instance.limits.start_ms);

    if !context.spec.reads_input() {
        let address = match context.spec.runtime {
            Runtime::Project(_) => "0.0.0.0 in its container",
            Runtime::Program(_) | Runtime::Builtin { .. } | Runtime::Endpoint { .. } => "127.0.0.1",
        };
        let expectations = context.instance.ports().iter().map(|port| {
            port.local
                .expectation(&format!("port {} of {address}", port.own_number()))
        });

        return format!(
            "it did not {} within {limit:?}; it must use the port in $PORT, or may need more time \
             (`--start-timeout`, `limits.start_ms`)",
            expectations.collect::<Vec<_>>().join(" and ")
        );
    }

    format!(
        "it did not answer `initialize` within {limit:?}; it has to flush its output after each \
         line, or may need more time (`--start-timeout`, `limits.start_ms`)"
    )
}
