//! Finds out which members have a piece of content, such as a stored file.
//!
//! A node that has stored some content announces itself in Kademlia as a *provider* of the
//! content's id. A node that needs the content searches for the providers, and downloads it from
//! them.

use std::collections::{BTreeSet, VecDeque};

use covey_types::{ContentId, NodeId};
use libp2p::PeerId;
use libp2p_kad::{
    self as kad, GetProvidersOk, GetProvidersResult, ProviderRecord, QueryId, RecordKey,
    store::{MemoryStore, RecordStore as _},
};
use tokio::sync::mpsc;

use crate::peer_id::node_of;

type Routing = kad::Behaviour<MemoryStore>;

/// Announcements that this node stores, and its searches.
#[derive(Debug, Default)]
pub(super) struct Providers {
    /// Stored announcements, the oldest first.
    announcements: VecDeque<(RecordKey, PeerId)>,
    /// Searches in progress, each with the channel for its results.
    searches: Vec<(QueryId, mpsc::Sender<NodeId>)>,
}

impl Providers {
    /// Maximum number of stored announcements, equal to the capacity of Kademlia's store. When that
    /// store is full it refuses new announcements instead of evicting old ones, so we evict them.
    const CAPACITY: usize = 1_024;

    /// Announces that this node, whose peer id is `own_peer`, holds content.
    pub(super) fn provide(&mut self, routing: &mut Routing, own_peer: PeerId, content: ContentId) {
        let key = RecordKey::new(&content.0);
        self.make_room(routing, (key.clone(), own_peer));
        if let Err(error) = routing.start_providing(key) {
            tracing::warn!(%error, "content is not announced to the members");
        }
    }

    /// Stores the announcement of a member.
    pub(super) fn add(&mut self, routing: &mut Routing, announcement: ProviderRecord) {
        self.make_room(routing, (announcement.key.clone(), announcement.provider));
        if let Err(error) = routing.store_mut().add_provider(announcement) {
            tracing::debug!(%error, "announcement of content is not stored");
        }
    }

    /// Records `announcement` as the newest, and removes the oldest one from the store if the store
    /// is full.
    fn make_room(&mut self, routing: &mut Routing, announcement: (RecordKey, PeerId)) {
        self.announcements.retain(|entry| *entry != announcement);
        if self.announcements.len() == Self::CAPACITY
            && let Some((key, provider)) = self.announcements.pop_front()
        {
            routing.store_mut().remove_provider(&key, &provider);
        }

        self.announcements.push_back(announcement);
    }

    /// Searches the members that hold content, and sends them to `provider_sender`.
    pub(super) fn search(
        &mut self,
        routing: &mut Routing,
        content: ContentId,
        provider_sender: mpsc::Sender<NodeId>,
    ) {
        let query = routing.get_providers(RecordKey::new(&content.0));
        self.searches.push((query, provider_sender));
    }

    /// Passes on the members that a search has found; the last result ends the search.
    pub(super) fn on_result(&mut self, query: QueryId, result: GetProvidersResult, is_last: bool) {
        let Some(index) = self.searches.iter().position(|(id, _)| *id == query) else {
            return;
        };

        if let Ok(GetProvidersOk::FoundProviders { providers, .. }) = result
            && let Some((_, provider_sender)) = self.searches.get(index)
        {
            let nodes: BTreeSet<NodeId> = providers.iter().filter_map(node_of).collect();
            for node in nodes {
                // A full queue already holds more members than a download needs.
                let _ = provider_sender.try_send(node);
            }
        }

        if is_last {
            // Dropping the sender tells the requester that the search is over.
            self.searches.swap_remove(index);
        }
    }
}
