//! Supervision of a started program or container: its start, its messages, and the orders of the host.

use std::{pin::pin, time::Duration};

use covey_types::agent::{ExitReason, LogStream, Runtime};
use tokio::{
    sync::{mpsc, oneshot},
    time,
};

use super::{
    instance::TerminateOrder, program::pipes::Signal, programs::ProgramParts,
    starting::ProgramStart,
};
use crate::log::InstanceLog;

/// Supervisor of one program or container, from its start until its end.
#[derive(Debug)]
pub(crate) struct Supervisor {
    pub(crate) signals: mpsc::Receiver<Signal>,
    /// Allows the writer to continue after the first line; present until the program has started.
    ready: Option<oneshot::Sender<()>>,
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

    /// Returns `true` once the program has started, or was stopped before.
    pub(crate) fn has_started(&self) -> bool {
        self.ready.is_none()
    }

    /// Waits until the program has ended or must end; `ended` completes with the program. Calls
    /// `started` once the program has started.
    pub(crate) async fn follow(
        &mut self,
        part: ProgramParts<'_>,
        orders: &mut mpsc::Receiver<TerminateOrder>,
        started: &mut (impl FnMut() + Send),
        ended: impl Future<Output = ()> + Send,
    ) -> Verdict {
        let limit_ms = part.instance.limits.handle_ms;
        let limit = Duration::from_millis(limit_ms);
        // A quarter of the limit, which bounds the delay in detecting an overdue call.
        let mut ticks =
            time::interval((limit / 4).clamp(Duration::from_millis(1), Duration::from_millis(250)));
        ticks.set_missed_tick_behavior(time::MissedTickBehavior::Delay);
        let mut ended = pin!(ended);
        loop {
            tokio::select! {
                () = &mut ended => return Verdict::Ended,
                Some(signal) = self.signals.recv() => match signal {
                    Signal::Over(reason) => {
                        self.ready = None;
                        part.instance.refuse_calls();
                        return Verdict::Stop(part.spec.stop_grace(), reason);
                    }
                    Signal::Ready => if let Some(ready) = self.ready.take() {
                        self.start = None;
                        part.mailbox.open();
                        started();
                        let _writer_gone = ready.send(());
                    },
                },
                order = orders.recv() => match order {
                    Some(TerminateOrder::Kill(reason)) => return Verdict::Kill(reason),
                    Some(TerminateOrder::Stop(grace)) => {
                        self.ready = None;
                        return Verdict::Stop(grace, ExitReason::Stopped);
                    }
                    None => return Verdict::Kill(ExitReason::Stopped),
                },
                _ = ticks.tick() => if self.ready.is_some() {
                    if self.start.as_mut().is_some_and(ProgramStart::is_overdue) {
                        let error = describe_timeout(part);
                        return Verdict::Kill(ExitReason::NotStarted { error });
                    }
                } else if part.mailbox.is_overdue(limit) {
                    return Verdict::Kill(ExitReason::OverTime { limit_ms });
                },
            }
        }
    }
}

/// Waits for an order to kill the instance, which is being stopped. Returns the exit reason.
pub(crate) async fn killed(orders: &mut mpsc::Receiver<TerminateOrder>) -> ExitReason {
    let begun = time::Instant::now();
    loop {
        match orders.recv().await {
            Some(TerminateOrder::Stop(_)) => {}
            Some(TerminateOrder::Kill(ExitReason::Stopped)) | None => {
                return ExitReason::stop_timeout(begun.elapsed());
            }
            Some(TerminateOrder::Kill(reason)) => return reason,
        }
    }
}

/// Returns the exit reason of an instance that was stopped for `reason`; `kill` is the reason why
/// it had to be killed, if it was. A fault that led to the stop remains the reason.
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

/// Recognizes a program that cannot run on this node by its end before its start: by the exit codes
/// with which shells and `env` report a missing (127) or non-executable (126) program, and by the
/// last line of a container whose image is for another architecture.
pub(crate) fn classify_early_exit(reason: ExitReason, log: &InstanceLog) -> ExitReason {
    const FOREIGN: &str = "exec format error";

    let ExitReason::Exited { code } = reason else { return reason };
    let last = log.last_lines().pop();
    let is_foreign = last.as_ref().is_some_and(|line| line.to_lowercase().contains(FOREIGN));
    if !matches!(code, 126 | 127) && !is_foreign {
        return reason;
    }
    let error = last.unwrap_or_else(|| "a program that it starts is missing".to_owned());
    ExitReason::CannotRun { error }
}

/// Describes a program that did not start in time, and the remedies.
fn describe_timeout(part: ProgramParts<'_>) -> String {
    let limit = Duration::from_millis(part.instance.limits.start_ms);
    if !part.spec.reads_input() {
        let address = match part.spec.runtime {
            Runtime::Container(_) => "0.0.0.0 in its container",
            Runtime::Program(_) | Runtime::Builtin { .. } | Runtime::Endpoint { .. } => "127.0.0.1",
        };
        let expected = part.instance.ports().iter().map(|port| {
            port.local.expectation(&format!("port {} of {address}", port.own_number()))
        });
        return format!(
            "it did not {} within {limit:?}; it gets the number as PORT, and may be given longer \
             (`--start-timeout`, `limits.start_ms`)",
            expected.collect::<Vec<_>>().join(" and ")
        );
    }
    format!(
        "it did not answer `initialize` within {limit:?}; it has to flush its output after each \
         line, and may be given longer (`--start-timeout`, `limits.start_ms`)"
    )
}
