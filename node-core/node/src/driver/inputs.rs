//! Input queues of the event loop.
//!
//! Each component sends to the loop through a queue of its own, and the loop takes from the queues
//! in turn. A closed queue is an input too, because it means that its component has ended.

use std::fmt;

use covey_database::StoreEvent;
use covey_net::NetEvent;
use covey_node_logic::Input;
use covey_runner::HostEvent;
use tokio::sync::mpsc::{self, error::TryRecvError};

use crate::{base::requests::DriverRequest, rpc::RouteRequest};

/// Input queues of the event loop. Each is bounded: senders wait while their queue is full.
#[derive(Debug)]
pub(crate) struct DriverInputs {
    pub(crate) net: mpsc::Receiver<NetEvent>,
    pub(crate) store: mpsc::Receiver<StoreEvent>,
    pub(crate) host: mpsc::Receiver<HostEvent>,
    /// `None` once every handle has been dropped.
    pub(crate) requests: Option<mpsc::Receiver<DriverRequest>>,
    pub(crate) route_requests: mpsc::Receiver<RouteRequest>,
    /// Results of short tasks that the event loop spawned.
    pub(crate) results: mpsc::Receiver<Input>,
}

/// Input of the event loop.
#[derive(Debug)]
pub(super) enum DriverInput {
    Net(NetEvent),
    Store(StoreEvent),
    Host(HostEvent),
    Request(DriverRequest),
    Route(RouteRequest),
    /// Result of a short task that the event loop spawned.
    TaskResult(Input),
    /// A timer has fired.
    Timer,
    /// A queue has closed because its sender ended.
    Ended(InputSource),
}

/// Component that sends to the event loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputSource {
    /// Networks.
    Net,
    /// Store.
    Store,
    /// Host of the agents.
    Host,
    /// Node handles.
    Handles,
}

impl fmt::Display for InputSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Net => "networks",
            Self::Store => "store",
            Self::Host => "host",
            Self::Handles => "handles",
        })
    }
}

impl DriverInputs {
    /// Waits for the next input, until `timer` ends at the latest. Cancel safe.
    pub(super) async fn next(&mut self, timer: impl Future<Output = ()>) -> DriverInput {
        let requests = &mut self.requests;
        tokio::select! {
            event = self.net.recv() => match event {
                Some(event) => DriverInput::Net(event),
                None => DriverInput::Ended(InputSource::Net),
            },
            event = self.store.recv() => match event {
                Some(event) => DriverInput::Store(event),
                None => DriverInput::Ended(InputSource::Store),
            },
            event = self.host.recv() => match event {
                Some(event) => DriverInput::Host(event),
                None => DriverInput::Ended(InputSource::Host),
            },
            request = recv_optional(requests) => match request {
                Some(request) => DriverInput::Request(request),
                None => self.on_handles_dropped(),
            },
            Some(route_request) = self.route_requests.recv() => DriverInput::Route(route_request),
            Some(input) = self.results.recv() => DriverInput::TaskResult(input),
            () = timer => DriverInput::Timer,
        }
    }

    fn on_handles_dropped(&mut self) -> DriverInput {
        // The loop keeps running during the graceful leave, and the closed queue would wake it
        // again and again.
        self.requests = None;
        DriverInput::Ended(InputSource::Handles)
    }

    /// Returns queued inputs, at most one per queue, so that no queue starves another.
    pub(super) fn poll_queues(&mut self) -> Vec<DriverInput> {
        let mut batch = Vec::new();

        // Only the end of the store, the host or the network is reported here. `next` notices when
        // the handles are gone.
        let ignore_closed = None;

        batch.extend(try_next(&mut self.store, DriverInput::Store, Some(InputSource::Store)));
        batch.extend(try_next(&mut self.host, DriverInput::Host, Some(InputSource::Host)));
        if let Some(requests) = &mut self.requests {
            batch.extend(try_next(requests, DriverInput::Request, ignore_closed));
        }
        batch.extend(try_next(&mut self.route_requests, DriverInput::Route, ignore_closed));
        batch.extend(try_next(&mut self.results, DriverInput::TaskResult, ignore_closed));
        batch.extend(try_next(&mut self.net, DriverInput::Net, Some(InputSource::Net)));

        batch
    }
}

/// Receives from `queue`, and returns `None` if it has closed. Without a queue, the future never
/// completes.
async fn recv_optional<T>(queue: &mut Option<mpsc::Receiver<T>>) -> Option<T> {
    match queue {
        Some(queue) => queue.recv().await,
        None => std::future::pending().await,
    }
}

/// Takes an input from `queue` without waiting. A closed queue yields `Ended` if `source` is given.
fn try_next<T>(
    queue: &mut mpsc::Receiver<T>,
    to_input: impl FnOnce(T) -> DriverInput,
    source: Option<InputSource>,
) -> Option<DriverInput> {
    match queue.try_recv() {
        Ok(event) => Some(to_input(event)),
        Err(TryRecvError::Empty) => None,
        Err(TryRecvError::Disconnected) => source.map(DriverInput::Ended),
    }
}
