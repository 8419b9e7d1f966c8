//! Reads the objects of a tree from its providers, without storing them.
//!
//! Such a read may take hours, during which the providers thin out their snapshots. So each
//! provider pins the tree for as long as the reader's tunnel is open.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
    time::Duration,
};

use covey_blobs::{ObjectId, TreePin};
use covey_net::{Net, Tunnel};
use covey_os::task::spawn_blocking;
use covey_types::{ContentId, NodeId, certificate::Role};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::{sleep, timeout};

use super::{
    Content,
    download::{ObjectReply, read_object},
};
use crate::base::{
    requests::RequestQueue,
    tunnel::{self, TunnelRequest},
};

/// Maximum number of objects in one request, whose ids must fit into a message of a tunnel.
const BATCH_SIZE: usize = 512;
/// Timeout for a pin. The provider may have to load its index from a sleeping disk.
const PIN_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of attempts to get an object while a provider is unreachable.
const ATTEMPTS: u32 = 6;
/// Pause between two attempts.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Time for which a pin outlasts its tunnel, so that the reader can reconnect.
const PIN_GRACE: Duration = Duration::from_mins(5);

/// Asks a member to pin a tree. The response is `true` if it has the tree, and the tunnel then
/// continues as for `ContentRequest::Objects`.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PinRequest {
    id: ContentId,
}

impl TunnelRequest for PinRequest {
    const NAME: &'static str = "pin";
    const ROLE: Role = Role::Admin;
}

/// Tree that its providers keep until this value is dropped.
#[expect(missing_debug_implementations, reason = "a tunnel has none")]
pub struct PinnedTree {
    content: Content,
    id: ContentId,
    local_pin: Option<TreePin>,
    /// Other members, in the order in which they are asked.
    members: Vec<PinningMember>,
}

/// Member that may have the objects of a tree.
struct PinningMember {
    node: NodeId,
    tunnel: Option<Tunnel>,
    has_pinned: bool,
}

type Objects = BTreeMap<ObjectId, Vec<u8>>;

/// Serves the tunnel of a [`PinRequest`].
pub(super) async fn serve(
    requests: RequestQueue,
    content: Content,
    from: NodeId,
    request: PinRequest,
    mut tunnel: Tunnel,
) {
    let pin = content.run(move |store| store.pin(request.id)).await.ok();
    if tunnel::write(&mut tunnel, &pin.is_some()).await.is_err() {
        return;
    }

    // A member without this tree may still have an object that the providers have lost.
    if let Err(error) = content.send_objects(&requests, from, &mut tunnel).await {
        tracing::trace!(peer = ?from, %error, "tunnel for a pinned tree ended");
    }

    drop(tunnel);

    if pin.is_some() {
        sleep(PIN_GRACE).await;
        let _ = spawn_blocking(move || drop(pin)).await;
    }
}

impl PinnedTree {
    /// Pins a tree on this node and on each of `members` that has it.
    pub async fn new(content: Content, id: ContentId, members: Vec<NodeId>) -> Self {
        let local_pin = content.run(move |store| store.pin(id)).await.ok();

        let mut members: Vec<_> = members
            .into_iter()
            .filter(|node| *node != content.net.node())
            .map(|node| PinningMember { node, tunnel: None, has_pinned: false })
            .collect();
        join_all(members.iter_mut().map(|member| async {
            let tunnel = member.connect(&content.net, id).await.ok();
            member.tunnel = tunnel.filter(|_| member.has_pinned);
        }))
        .await;

        Self { content, id, local_pin, members }
    }

    /// Returns `true` if this node is among the providers.
    pub fn is_local(&self) -> bool {
        self.local_pin.is_some()
    }

    /// Returns the verified bytes of each object from the other members, in order.
    ///
    /// # Errors
    ///
    /// If no member delivers one of the objects.
    pub async fn objects(&mut self, ids: Vec<ObjectId>) -> io::Result<Vec<Vec<u8>>> {
        let wanted: BTreeSet<ObjectId> = ids.iter().copied().collect();
        let mut found = Objects::new();

        for attempt in 1..=ATTEMPTS {
            let has_reached_providers = self.ask_members(&wanted, &mut found).await;
            if found.len() == wanted.len() {
                return Ok(ids.iter().filter_map(|id| found.get(id).cloned()).collect());
            }
            if has_reached_providers || attempt == ATTEMPTS {
                break;
            }
            sleep(RETRY_PAUSE).await;
        }

        Err(io::Error::other(
            "no computer that is online has an intact copy of the files; turn on the computers that store them",
        ))
    }

    /// Asks one member after the other for the objects that are not found yet. Returns `false` if
    /// a provider was unreachable.
    async fn ask_members(&mut self, wanted: &BTreeSet<ObjectId>, found: &mut Objects) -> bool {
        self.members
            .sort_by_key(|member| (!member.has_pinned, member.tunnel.is_none()));

        let mut has_reached_providers = true;
        for member in &mut self.members {
            let missing: Vec<_> =
                wanted.iter().filter(|id| !found.contains_key(id)).copied().collect();
            if missing.is_empty() {
                break;
            }

            let result = member.fetch(&self.content.net, self.id, &missing, found).await;
            has_reached_providers &= result.is_ok() || !member.has_pinned;
        }

        has_reached_providers
    }
}

impl PinningMember {
    async fn connect(&mut self, net: &Net, id: ContentId) -> io::Result<Tunnel> {
        let mut tunnel =
            timeout(PIN_TIMEOUT, tunnel::open(net, self.node, &PinRequest { id })).await??;
        self.has_pinned = timeout(PIN_TIMEOUT, tunnel::read(&mut tunnel)).await??;
        Ok(tunnel)
    }

    /// Adds the intact objects that the member has to `found`. An error closes the tunnel.
    async fn fetch(
        &mut self,
        net: &Net,
        tree: ContentId,
        ids: &[ObjectId],
        found: &mut Objects,
    ) -> io::Result<()> {
        let mut tunnel = match self.tunnel.take() {
            Some(tunnel) => tunnel,
            None => self.connect(net, tree).await?,
        };

        for batch in ids.chunks(BATCH_SIZE) {
            tunnel::write(&mut tunnel, &batch).await?;
            for id in batch {
                match read_object(&mut tunnel).await? {
                    ObjectReply::Object(bytes) if blake3::hash(&bytes) == id.0 => {
                        found.insert(*id, bytes);
                    }
                    ObjectReply::Object(_) | ObjectReply::Lacking => {}
                    ObjectReply::TooLong => return Err(io::ErrorKind::InvalidData.into()),
                }
            }
        }

        self.tunnel = Some(tunnel);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn request_keeps_its_encoding() {
        crate::base::tunnel::check_corpus::<super::PinRequest>();
    }
}
