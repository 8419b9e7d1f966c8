//! Input queues of the event loop.

use std::fmt;

use covey_core::Input;
use covey_host::HostEvent;
use covey_net::NetEvent;
use covey_store::StoreEvent;
use tokio::{
    sync::mpsc::{self, error::TryRecvError},
    time::{Instant, sleep_until},
};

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
    Found(Input),
    /// A timer has fired.
    Time,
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
    /// Waits for the next input, until `due` at the latest. Cancel safe.
    pub(super) async fn next(&mut self, due: Instant) -> DriverInput {
        let requests = &mut self.requests;
        tokio::select! {
            event = self.net.recv() => event.map_or(DriverInput::Ended(InputSource::Net), DriverInput::Net),
            event = self.store.recv() => event.map_or(DriverInput::Ended(InputSource::Store), DriverInput::Store),
            event = self.host.recv() => event.map_or(DriverInput::Ended(InputSource::Host), DriverInput::Host),
            request = next_of(requests) => {
                request.map_or_else(|| self.no_handles(), DriverInput::Request)
            }
            Some(seek) = self.route_requests.recv() => DriverInput::Route(seek),
            Some(input) = self.results.recv() => DriverInput::Found(input),
            () = sleep_until(due) => DriverInput::Time,
        }
    }

    fn no_handles(&mut self) -> DriverInput {
        self.requests = None;
        DriverInput::Ended(InputSource::Handles)
    }

    /// Returns queued inputs, at most one per queue, so that no queue starves another.
    pub(super) fn waiting(&mut self) -> Vec<DriverInput> {
        [
            try_next(&mut self.store, DriverInput::Store, Some(InputSource::Store)),
            try_next(&mut self.host, DriverInput::Host, Some(InputSource::Host)),
            self.requests.as_mut().and_then(|queue| try_next(queue, DriverInput::Request, None)),
            try_next(&mut self.route_requests, DriverInput::Route, None),
            try_next(&mut self.results, DriverInput::Found, None),
            try_next(&mut self.net, DriverInput::Net, Some(InputSource::Net)),
        ]
        .into_iter()
        .flatten()
        .collect()
    }
}

/// Receives from a queue; `None` once when the queue closes, and pending forever without a queue.
async fn next_of<T>(queue: &mut Option<mpsc::Receiver<T>>) -> Option<T> {
    match queue {
        Some(queue) => queue.recv().await,
        None => std::future::pending().await,
    }
}

fn try_next<T>(
    queue: &mut mpsc::Receiver<T>,
    arrival: impl FnOnce(T) -> DriverInput,
    part: Option<InputSource>,
) -> Option<DriverInput> {
    match queue.try_recv() {
        Ok(event) => Some(arrival(event)),
        Err(TryRecvError::Empty) => None,
        Err(TryRecvError::Disconnected) => part.map(DriverInput::Ended),
    }
}
