//! Queue of events from a network to the driver: a network never waits for the driver.
//!
//! The *driver* is the event loop that feeds inputs to the node's state machine. While its channel
//! is full, an input is either kept in a backlog (`send`) or dropped (`offer`).

use std::collections::VecDeque;

use covey_node_logic::Input;
use tokio::sync::mpsc;

use super::event::NetEvent;

/// Queue of events for the driver; events that must not be lost wait here while the driver is busy.
///
/// The backlog has no limit of its own, but stays small: at most two events per member, and one
/// event per command.
#[derive(Debug)]
pub(super) struct DriverOutbox {
    driver: mpsc::Sender<NetEvent>,
    backlog: VecDeque<NetEvent>,
}

impl DriverOutbox {
    pub(super) fn new(driver: mpsc::Sender<NetEvent>) -> Self {
        Self { driver, backlog: VecDeque::new() }
    }

    /// Sends an input at once, or as soon as the driver has room.
    pub(super) fn send(&mut self, input: Input) {
        // The input must not overtake the events that are waiting.
        if !self.backlog.is_empty() {
            self.backlog.push_back(Ok(input));
            return;
        }

        if let Err(mpsc::error::TrySendError::Full(event)) = self.driver.try_send(Ok(input)) {
            self.backlog.push_back(event);
        }
    }

    /// Sends an input if the driver has room; returns `false` if the input was dropped.
    pub(super) fn offer(&mut self, input: Input) -> bool {
        self.backlog.is_empty() && self.driver.try_send(Ok(input)).is_ok()
    }

    /// Sends waiting events as the driver makes room; never returns. Cancel safe.
    pub(super) async fn drain(&mut self) {
        loop {
            if self.backlog.is_empty() {
                // The caller's `select!` cancels this future before anything can be queued, and
                // then calls `drain` again.
                std::future::pending::<()>().await;
            }

            let Ok(permit) = self.driver.reserve().await else {
                // The driver has ended, so nobody will read the backlog.
                self.backlog.clear();
                continue;
            };
            if let Some(event) = self.backlog.pop_front() {
                permit.send(event);
            }
        }
    }
}
