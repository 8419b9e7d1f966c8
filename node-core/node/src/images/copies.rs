//! Ways in which an image reaches this node: from its registry, or else from a member.
//!
//! If the registry does not deliver a pinned image, this node asks the members in turn. A member
//! that has the image streams it through a tunnel, as an archive of its container engine.
//!
//! A stack with its own address may be the network's DNS server, without which a pull only times
//! out. For such a stack, the members are asked first.

use std::io;

use covey_net::{Net, Tunnel};
use covey_node_logic::{Input, Node, records::ImageFinding};
use covey_runner::{Host, ImageStore, check_requirement};
use covey_types::{
    Name, NodeId,
    address::AddressUse,
    agent::{
        Requirement,
        image::{PinnedImage, ServiceImages},
    },
    certificate::Role,
};
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;

use crate::base::{
    Base,
    requests::RequestQueue,
    tunnel::{self, TunnelRequest},
};

/// Request for one of an agent's images. The response is a `bool` that says whether the member has
/// the image, followed by the image's archive if it does.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ImageCopyRequest {
    agent: Name,
    image: PinnedImage,
}

impl TunnelRequest for ImageCopyRequest {
    const NAME: &'static str = "image_copy";
    const ROLE: Role = Role::Worker;
}

/// Parts of the node that the work on images needs; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct NodeImages {
    pub(super) host: Host,
    pub(super) requests: RequestQueue,
    net: Net,
    inputs: mpsc::Sender<Input>,
}

impl NodeImages {
    pub(super) fn new(base: &Base) -> Self {
        let Base { host, requests, net, inputs, .. } = base.clone();
        Self { host, requests, net, inputs }
    }

    /// Tells the node what was found out about the images of an agent.
    pub(super) async fn report(&self, agent: &Name, finding: ImageFinding) {
        // Fails only once the node has stopped.
        let _ = self.inputs.send(Input::Images { name: agent.clone(), finding }).await;
    }

    /// Returns `true` if the engine answers, and has all `images`.
    pub(super) async fn has_all(&self, images: &ServiceImages) -> bool {
        let Ok(store) = self.host.images(None).await else {
            return false;
        };

        for image in images.values() {
            if store.has(image).await != Ok(true) {
                return false;
            }
        }

        true
    }

    /// Gets the `images` of an agent that the engine lacks. The error is a phrase for people.
    pub(super) async fn fetch(&self, agent: &Name, images: &ServiceImages) -> Result<(), String> {
        let store = self.host.images(None).await.map_err(|error| error.to_string())?;

        for image in images.values() {
            if store.keep(image).await.map_err(|error| error.to_string())? {
                continue;
            }

            check_room().await?;
            if self.has_own_address(agent).await
                && self.copy_from_members(&store, agent, image).await
            {
                continue;
            }
            if let Err(error) = store.ensure(image).await
                && !self.copy_from_members(&store, agent, image).await
            {
                return Err(error.to_string());
            }
        }

        Ok(())
    }

    async fn has_own_address(&self, agent: &Name) -> bool {
        let usage = AddressUse::Stack(agent.clone());
        let address = self.requests.read(move |node| node.virtual_ip(&usage));
        matches!(address.await, Ok(Some(_)))
    }

    /// Streams the requested image to the member `to`, if that member is allowed to have it.
    pub(super) async fn send(self, to: NodeId, request: ImageCopyRequest, mut tunnel: Tunnel) {
        let image = request.image.clone();
        let may_send = self
            .requests
            .read(move |node| node.may_send_image(&request.agent, &request.image, to));
        let Ok(true) = may_send.await else { return };
        let Ok(store) = self.host.images(None).await else {
            return;
        };

        let Ok(has_image) = Box::pin(store.offers(&image)).await else {
            return;
        };
        if tunnel::write(&mut tunnel, &has_image).await.is_err() || !has_image {
            return;
        }

        if let Err(error) = store.save(&image, tunnel).await {
            tracing::debug!(peer = %to, image = image.name, %error, "the image was not sent");
        }
    }

    /// Asks the members for an image, one after another. Returns `true` once a member has sent it.
    async fn copy_from_members(
        &self,
        store: &ImageStore,
        agent: &Name,
        image: &PinnedImage,
    ) -> bool {
        // The engine can find a copied image only by its id.
        if image.id.is_none() {
            return false;
        }

        for peer in self.requests.read(Node::image_sources).await.unwrap_or_default() {
            match Box::pin(self.copy_from(store, peer, agent, image)).await {
                Ok(()) => {
                    tracing::info!(%peer, image = image.name, "copied an image from a member");
                    return true;
                }
                Err(error) => {
                    tracing::debug!(%peer, image = image.name, %error, "no copy of the image");
                }
            }
        }

        false
    }

    async fn copy_from(
        &self,
        store: &ImageStore,
        peer: NodeId,
        agent: &Name,
        image: &PinnedImage,
    ) -> io::Result<()> {
        let archive = open_copy(&self.net, peer, agent, image).await?;
        store.load(image, archive).await.map_err(io::Error::other)
    }
}

/// Asks a member for an image of `agent`, and returns the stream of its archive.
///
/// # Errors
///
/// If the member is unreachable, or refuses.
pub async fn open_copy(
    net: &Net,
    peer: NodeId,
    agent: &Name,
    image: &PinnedImage,
) -> io::Result<Tunnel> {
    let request = ImageCopyRequest { agent: agent.clone(), image: image.clone() };
    let mut tunnel = tunnel::open(net, peer, &request).await?;
    let has_image = tunnel::read::<bool>(&mut tunnel).await?;
    if !has_image {
        return Err(io::ErrorKind::NotFound.into());
    }
    Ok(tunnel)
}

/// Fails if the engine's disk is almost full, because running containers need the remaining space.
pub(super) async fn check_room() -> Result<(), String> {
    match Box::pin(check_requirement(&Requirement::EngineSpace)).await.unmet {
        Some(folder) => Err(format!("the disk of {folder} is almost full")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn request_keeps_its_encoding() {
        crate::base::tunnel::check_corpus::<super::ImageCopyRequest>();
    }
}
