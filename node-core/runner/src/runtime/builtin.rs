//! Builtin agents: small agents that run inside the node, and need no program.
//!
//! `echo` returns its parameters, `counter` adds numbers, and `ticker` counts seconds. `bidder` and
//! `delegate` have their own modules. The task of the caller handles each call directly, without a
//! queue.

mod bidder;
mod delegate;

use std::{
    sync::{
        Arc,
        atomic::{AtomicI64, AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use covey_types::agent::{AgentState, Builtin, ExitReason, LogStream, MethodDescription};
use serde::Deserialize;
use tokio::time::{self, MissedTickBehavior};

use self::bidder::Bidder;
use super::{
    backlog::MailboxSlot,
    instance::Instance,
    lifecycle::{TerminateOrder, ended_by},
};
use crate::{
    call::{LocalCall, LocalCallError},
    log::InstanceLog,
};

/// State of a builtin agent.
#[derive(Debug)]
pub(crate) enum Builtins {
    Echo,
    Counter(AtomicI64),
    Ticker(AtomicU64),
    Bidder(Bidder),
    Delegate,
}

/// Parameters of `counter`'s `add`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct AddParams {
    by: i64,
}

/// Parameters of `echo`'s `sleep`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SleepParams {
    ms: u64,
}

impl Builtins {
    /// Seconds between two log lines of a ticker.
    const TICKS_PER_LINE: u64 = 10;

    pub(crate) fn new(agent: Builtin) -> Self {
        match agent {
            Builtin::Echo => Self::Echo,
            Builtin::Counter => Self::Counter(AtomicI64::new(0)),
            Builtin::Ticker => Self::Ticker(AtomicU64::new(0)),
            Builtin::Bidder => Self::Bidder(Bidder::default()),
            Builtin::Delegate => Self::Delegate,
        }
    }

    /// Describes the methods that callers may use.
    pub(crate) fn methods(&self) -> Vec<MethodDescription> {
        match self {
            Self::Echo => vec![
                // Any JSON is valid, so there is no schema.
                MethodDescription {
                    params: String::new(),
                    ..describe("echo", "Returns its parameters.", &[])
                },
                describe("sleep", "Answers after this many milliseconds.", &[("ms", "integer")]),
            ],
            Self::Counter(_) => vec![
                describe("add", "Adds a number, and returns the new count.", &[("by", "integer")]),
                describe("get", "Returns the count.", &[]),
            ],
            Self::Ticker(_) => vec![describe("get", "Returns the seconds counted so far.", &[])],
            Self::Bidder(_) => {
                let params = [("lot", "string"), ("credits", "integer")];
                vec![describe("value", "Sets the most that the agent bids for a lot.", &params)]
            }
            Self::Delegate => Vec::new(),
        }
    }

    /// Exports the state as JSON.
    pub(crate) fn state(&self) -> AgentState {
        let text = match self {
            Self::Echo | Self::Delegate => "null".to_owned(),
            Self::Counter(count) => count.load(Ordering::Acquire).to_string(),
            Self::Ticker(seconds) => seconds.load(Ordering::Acquire).to_string(),
            Self::Bidder(bidder) => bidder.state(),
        };
        text.into_bytes().into()
    }

    /// Restores a state that [`Self::state`] exported.
    pub(crate) fn restore(&self, state: &AgentState) -> Result<(), String> {
        let restored = match self {
            Self::Echo | Self::Delegate => Ok(()),
            Self::Counter(count) => {
                serde_json::from_slice(&state.0).map(|value| count.store(value, Ordering::Release))
            }
            Self::Ticker(seconds) => serde_json::from_slice(&state.0)
                .map(|value| seconds.store(value, Ordering::Release)),
            Self::Bidder(bidder) => bidder.restore(state),
        };

        restored.map_err(|error| error.to_string())
    }

    /// Handles a method that completes immediately. Returns `None` for `echo`'s `sleep`, which the
    /// caller must pass to the function `sleep` instead.
    pub(crate) fn handle(
        &self,
        method: &str,
        params: &Bytes,
    ) -> Option<Result<Bytes, LocalCallError>> {
        let result = match (self, method) {
            (Self::Echo, "echo") if params.is_empty() => Ok(Bytes::from_static(b"null")),
            (Self::Echo, "echo") => Ok(params.clone()),
            (Self::Echo, "sleep") => return None,
            (Self::Counter(count), "add") => add(count, params),
            (Self::Counter(count), "get") => Ok(json(count.load(Ordering::Acquire))),
            (Self::Ticker(seconds), "get") => Ok(json(seconds.load(Ordering::Acquire))),
            (Self::Bidder(bidder), method) => bidder.handle(method, params),
            (Self::Delegate, method) => delegate::answer(method, params),
            (Self::Echo | Self::Counter(_) | Self::Ticker(_), _) => Err(no_method(method)),
        };
        Some(result)
    }

    /// Runs the instance until it is ordered to stop or is killed, and returns the exit reason.
    pub(crate) async fn run_to_end(
        &self,
        orders: &mut tokio::sync::mpsc::Receiver<TerminateOrder>,
        open_log: impl Fn() -> InstanceLog,
    ) -> ExitReason {
        // Only the ticker has work to do between calls.
        let Self::Ticker(seconds) = self else {
            return ended_by(orders.recv().await);
        };

        let log = open_log();
        let second = Duration::from_secs(1);
        let mut ticks = time::interval_at(time::Instant::now() + second, second);
        // Missed ticks are caught up, so that the count follows the elapsed time.
        ticks.set_missed_tick_behavior(MissedTickBehavior::Burst);

        loop {
            tokio::select! {
                order = orders.recv() => return ended_by(order),
                _ = ticks.tick() => {
                    let seconds = seconds.fetch_add(1, Ordering::AcqRel) + 1;
                    if seconds.is_multiple_of(Self::TICKS_PER_LINE) {
                        log.write(LogStream::Log, format!("{seconds} seconds"));
                    }
                }
            }
        }
    }
}

/// Describes a method. `params` has the name and the JSON type of each required parameter.
fn describe(name: &str, description: &str, params: &[(&str, &str)]) -> MethodDescription {
    // The schema is built as text, so that the properties keep their order.
    let mut properties = Vec::new();
    let mut required = Vec::new();
    for (param, json_type) in params {
        properties.push(format!(r#""{param}":{{"type":"{json_type}"}}"#));
        required.push(format!(r#""{param}""#));
    }

    MethodDescription {
        name: name.to_owned(),
        description: description.to_owned(),
        params: format!(
            r#"{{"type":"object","properties":{{{}}},"required":[{}]}}"#,
            properties.join(","),
            required.join(",")
        ),
    }
}

/// Handles the `add` method of `counter`, which responds with the new count.
fn add(counter: &AtomicI64, params: &[u8]) -> Result<Bytes, LocalCallError> {
    let AddParams { by } = parse(params)?;

    match counter.try_update(Ordering::AcqRel, Ordering::Acquire, |count| count.checked_add(by)) {
        Ok(old_count) => Ok(json(old_count.wrapping_add(by))),
        Err(count) => Err(invalid(format!("adding {by} to {count} overflows the counter"))),
    }
}

/// Handles the `sleep` method of `echo`, which responds after the requested time. A sleep beyond
/// the agent's timeout ends the instance, as with any other agent.
///
/// The call occupies `slot` in the mailbox while it sleeps; `None` means that the mailbox is full.
pub(crate) async fn sleep(
    instance: &Arc<Instance>,
    slot: Option<MailboxSlot>,
    call: &LocalCall,
) -> Result<Bytes, LocalCallError> {
    let SleepParams { ms } = parse(&call.params)?;
    let reserved_slot = slot.ok_or(LocalCallError::Busy)?;

    let limit_ms = instance.limits.handle_ms;
    let timer = time::sleep(Duration::from_millis(ms.min(limit_ms)));
    let deadline = call.begin();
    let deadline_expiry = async {
        match deadline {
            Some(deadline) => time::sleep_until(deadline).await,
            None => std::future::pending().await,
        }
    };

    tokio::select! {
        biased;
        () = timer => {}
        () = deadline_expiry => return Err(LocalCallError::TimedOut),
        () = instance.ended() => return Err(LocalCallError::Crashed),
    }
    drop(reserved_slot);

    if ms > limit_ms {
        instance.kill(ExitReason::OverTime { limit_ms });
        return Err(LocalCallError::Crashed);
    }
    Ok(json(ms))
}

fn no_method(method: &str) -> LocalCallError {
    LocalCallError::agent(
        LocalCallError::METHOD_NOT_FOUND,
        format!("there is no method {method:?}"),
    )
}

fn parse<'a, T: Deserialize<'a>>(params: &'a [u8]) -> Result<T, LocalCallError> {
    serde_json::from_slice(params).map_err(|error| invalid(error.to_string()))
}

fn invalid(message: String) -> LocalCallError {
    LocalCallError::agent(LocalCallError::INVALID_PARAMS, message)
}

fn json(number: impl std::fmt::Display) -> Bytes {
    Bytes::from(number.to_string())
}
