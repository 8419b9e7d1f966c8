//! Empty connections to this computer's ports, made by other members.
//!
//! A member sends its results through the network that it has just tested. If that network or the
//! member fails, no results arrive, so neither is mistaken for a firewall.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    net::{Ipv4Addr, SocketAddr},
    time::Duration,
};

use covey_node_logic::node::{PathCheck, PathListener};
use covey_types::{NodeId, agent::probe::ProbeAnswer, certificate::Role};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use socket2::SockRef;
use tokio::{net::TcpSocket, time::timeout};

use super::tracker::PathOutcome;
use crate::{
    base::requests::RequestQueue,
    gateway::PATH_CHECK_PORT,
    rpc::{NodeRpc, PeerQuery},
};

/// Time for a connection. TCP tries three times within it: after 0, 1 and 3 s (RFC 6298).
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
/// Most connections that a member makes for one query.
const MAX_TARGETS: usize = 256;

/// Query that makes a member connect to ports of the sender.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ConnectQuery {
    targets: Vec<ConnectTarget>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct ConnectTarget {
    address: SocketAddr,
    /// `true` if the node listens there, and must be able to tell the check from a client.
    is_gateway: bool,
}

impl PeerQuery for ConnectQuery {
    const NAME: &'static str = "connect";
    const ROLE: Role = Role::Worker;
    const TIMEOUT: Duration = CONNECT_TIMEOUT.saturating_add(Duration::from_secs(2));

    /// Answer of each target; `None` if the member could not try it.
    type Response = Vec<Option<ProbeAnswer>>;
}

impl ConnectQuery {
    /// Connects to the targets. Refuses if they are foreign, or this node's network is in doubt.
    pub(super) async fn answer(
        mut self,
        from: NodeId,
        requests: RequestQueue,
    ) -> Option<Vec<Option<ProbeAnswer>>> {
        self.targets.truncate(MAX_TARGETS);
        let targets = self.targets.clone();
        let can_probe = requests
            .read(move |node| targets.iter().all(|it| node.can_probe(from, it.address.ip())));
        if !can_probe.await.ok()? {
            return None;
        }

        Some(join_all(self.targets.into_iter().map(ConnectTarget::connect)).await)
    }
}

impl ConnectTarget {
    fn of(check: &PathCheck) -> Self {
        Self { address: check.path.address, is_gateway: check.listener == PathListener::Gateway }
    }

    /// Returns `None` if the failure lies with this computer.
    async fn connect(self) -> Option<ProbeAnswer> {
        let socket = self.socket().ok()?;
        let Ok(result) = timeout(CONNECT_TIMEOUT, socket.connect(self.address)).await else {
            return Some(ProbeAnswer::Silence);
        };

        match result.map_err(|error| error.kind()) {
            Ok(_stream) => Some(ProbeAnswer::Listening),
            Err(ErrorKind::ConnectionRefused) => Some(ProbeAnswer::Closed),
            // This is how firewalld rejects. macOS gives the same error to a program that may not
            // use the local network, but then no query would have arrived.
            Err(ErrorKind::HostUnreachable) => Some(ProbeAnswer::Silence),
            Err(_) => None,
        }
    }

    fn socket(self) -> io::Result<TcpSocket> {
        let socket = TcpSocket::new_v4()?;
        if self.is_gateway {
            // Closing with a reset skips TIME_WAIT, so the next check can use the same port.
            SockRef::from(&socket).set_linger(Some(Duration::ZERO))?;
            socket.set_reuseaddr(true)?;
            #[cfg(target_os = "macos")]
            socket.set_reuseport(true)?;
            socket.bind((Ipv4Addr::UNSPECIFIED, PATH_CHECK_PORT).into())?;
        }
        Ok(socket)
    }
}

/// Returns the outcome of each check. A port passes if any of the `probers` reaches it.
pub(super) async fn check(
    rpc: &NodeRpc,
    probers: &[NodeId],
    checks: &[PathCheck],
) -> Vec<PathOutcome> {
    let mut remote: BTreeMap<ConnectTarget, Option<ProbeAnswer>> = checks
        .iter()
        .filter(|check| check.listener != PathListener::Foreign)
        .map(|check| (ConnectTarget::of(check), None))
        .collect();
    for prober in probers {
        let query = ConnectQuery { targets: unreached(&remote) };
        if query.targets.is_empty() {
            break;
        }

        let answers = rpc.query(*prober, &query).await.unwrap_or_default();
        remote.extend(query.targets.into_iter().zip(answers).filter(|(_, it)| it.is_some()));
    }

    remote.retain(|_, answer| answer.is_some());
    let failed = unreached(&remote);
    let answers = join_all(failed.clone().into_iter().map(ConnectTarget::connect)).await;
    let local: BTreeMap<_, _> = failed.into_iter().zip(answers).collect();

    let outcome = |check: &PathCheck| {
        let [remote, local] = [&remote, &local]
            .map(|answers| answers.get(&ConnectTarget::of(check)).copied().flatten());
        compare(check.listener, remote, local)
    };
    checks.iter().map(outcome).collect()
}

fn unreached(answers: &BTreeMap<ConnectTarget, Option<ProbeAnswer>>) -> Vec<ConnectTarget> {
    answers
        .iter()
        .filter(|(_, answer)| **answer != Some(ProbeAnswer::Listening))
        .map(|(target, _)| *target)
        .collect()
}

/// Judges a port by the answers that another computer and this one got.
fn compare(
    listener: PathListener,
    remote: Option<ProbeAnswer>,
    local: Option<ProbeAnswer>,
) -> PathOutcome {
    use ProbeAnswer::{Closed, Listening, Silence};

    if listener == PathListener::Foreign {
        return PathOutcome::Answer(Closed);
    }

    let Some(remote) = remote else {
        return PathOutcome::Unknown;
    };
    match (listener, remote, local) {
        (_, Listening, _) | (PathListener::Unopened, Closed, _) => PathOutcome::Answer(Listening),
        (PathListener::Agent, Silence, Some(Silence)) => PathOutcome::Ambiguous,
        (PathListener::Unopened, ..) | (_, _, Some(Listening | Silence)) => {
            PathOutcome::Answer(remote)
        }
        (_, _, Some(_)) => PathOutcome::NotOffered,
        (_, _, None) => PathOutcome::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_port_that_is_open_locally_counts_as_blocked() {
        use PathListener::{Agent, Gateway, Unopened};
        use PathOutcome::{Answer, NotOffered, Unknown};
        use ProbeAnswer::{Closed, Listening, Silence};

        assert_eq!(compare(Gateway, Some(Silence), Some(Listening)), Answer(Silence));
        assert_eq!(compare(Agent, Some(Closed), Some(Listening)), Answer(Closed));
        assert_eq!(compare(Agent, Some(Silence), Some(Closed)), NotOffered, "loopback only");
        assert_eq!(compare(Gateway, None, Some(Listening)), Unknown, "the prober is cut off");
        assert_eq!(compare(Unopened, Some(Closed), Some(Closed)), Answer(Listening));
        assert_eq!(compare(Unopened, Some(Silence), Some(Closed)), Answer(Silence));
    }

    #[test]
    fn query_keeps_its_encoding() {
        crate::rpc::check_corpus::<ConnectQuery>();
    }
}
