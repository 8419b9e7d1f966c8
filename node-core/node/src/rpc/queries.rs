//! Queries: requests to a member itself, with a response that fits into one frame.
//!
//! A feature defines a [`PeerQuery`], registers its handler when it starts, and asks one member or
//! several. Streams and larger data go through a [tunnel](crate::base::tunnel).

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use covey_os::clock;
use covey_types::{NodeId, certificate::Role, wire};
use futures::{
    FutureExt as _,
    future::{BoxFuture, join_all},
};
use serde::{Serialize, de::DeserializeOwned};

use super::{Agents, FrameTransport, Rpc};
use crate::base::handlers;

/// Request to a member itself, not to one of its agents.
pub trait PeerQuery: Serialize + DeserializeOwned + Sync {
    /// Name by which the other member finds the handler.
    const NAME: &'static str;
    /// Lowest role that may send the query; checked by the receiver. Only a query that changes
    /// nothing may be open to observers.
    const ROLE: Role;
    /// Timeout for the response of another member.
    const TIMEOUT: Duration;

    type Response: Serialize + DeserializeOwned + Send;

    /// Converts the times in the response of another member to the clock of this node.
    fn correct_times(_response: &mut Self::Response, _round_trip: RoundTrip) {}
}

/// Timing of a query, on the clock of this node.
#[derive(Clone, Copy, Debug)]
pub struct RoundTrip {
    /// Wall clock when the query was sent, in microseconds.
    pub(crate) sent_us: u64,
    /// Time until the response arrived.
    pub(crate) elapsed: Duration,
}

/// Future of an encoded response; yields `None` if the handler refuses the query.
type ResponseFuture = BoxFuture<'static, Option<Vec<u8>>>;

/// Decodes a member's query and begins to answer it. Returns `None` if the query is malformed.
pub(super) type QueryHandler = dyn Fn(NodeId, &[u8]) -> Option<ResponseFuture> + Send + Sync;

impl<A: Agents, W: FrameTransport> Rpc<A, W> {
    /// Registers the handler for queries of the type `Q`. The handler also gets the id of the
    /// querying member, and returns `None` to refuse.
    pub fn register<Q, F>(&self, handler: impl Fn(NodeId, Q) -> F + Send + Sync + 'static)
    where
        Q: PeerQuery,
        F: Future<Output = Option<Q::Response>> + Send + 'static,
    {
        let encoded_handler = move |from, fields: &[u8]| {
            let query: Q = wire::from_bytes(fields).ok()?;
            let response = handler(from, query);
            Some(async move { wire::to_bytes(&response.await?).ok() }.boxed())
        };

        self.shared
            .queries
            .insert(Q::NAME, Q::ROLE, Arc::new(encoded_handler));
    }

    /// Asks a member, which may be this node; `None` if it is unreachable, refuses, times out, or
    /// goes offline meanwhile.
    pub async fn query<Q: PeerQuery>(&self, node: NodeId, query: &Q) -> Option<Q::Response> {
        let request = handlers::encode(Q::NAME, query).ok()?;
        if node == self.shared.id {
            let response = self.answer_query(node, &request).await?;
            return wire::from_bytes(&response).ok();
        }

        let start = Instant::now();
        let sent_us = clock::wall_micros();
        let response = self.send_query(node, &request, Q::TIMEOUT).await?;
        let round_trip = RoundTrip { sent_us, elapsed: start.elapsed() };

        let mut response = wire::from_bytes(&response).ok()?;
        Q::correct_times(&mut response, round_trip);
        Some(response)
    }

    /// Asks several members at once, and returns their responses in the order of `nodes`.
    pub async fn query_all<Q: PeerQuery>(
        &self,
        nodes: &[NodeId],
        query: &Q,
    ) -> Vec<(NodeId, Option<Q::Response>)> {
        let responses = join_all(nodes.iter().map(|node| self.query(*node, query))).await;
        nodes.iter().copied().zip(responses).collect()
    }

    /// Returns the encoded response to a query of the member `from`, or `None` if the query is
    /// unknown, malformed or refused.
    pub(super) async fn answer_query(&self, from: NodeId, request: &[u8]) -> Option<Vec<u8>> {
        let role = self.role_of(from)?;
        let (handler, fields) = self.shared.queries.find(request, role)?;
        handler(from, fields)?.await
    }
}
