//! Marks of the images that a node has brought into its engine, and the removal of those images.
//!
//! The engine is shared with the computer's user, so the node may remove only its own images. A
//! *mark* is the tag `TAG.covey-NODE-ID` in the repository of the image. It needs no record outside
//! the engine. It also keeps `docker image prune` from deleting the previous image of an agent,
//! which the rollback of an update needs.
//!
//! A pinned image of any origin also gets a *hold*: the tag `NODE-ID` in a repository of Covey's
//! own. Docker's containerd store drops an image when its last tag moves, as in each build, even
//! while a container runs it.

use std::collections::BTreeSet;

use covey_types::agent::image::{ImageName, PinnedImage};
use hyper::Method;

use super::{
    ImageError, ImageStore, is_of_repository,
    local::{ALIAS_PREFIX, LocalImage},
};
use crate::runtime::container::engine::{Engine, EngineError, NODE_LABEL};

/// Text between the original tag and the node.
const SEPARATOR: &str = ".covey-";
/// Repository of the holds. In the image's own, a hold would vouch for a name that only a
/// specification has given it; see [`LocalImage::belongs_to`].
const HOLD_REPOSITORY: &str = "localhost/covey-pinned";

impl ImageStore {
    /// Returns the ids of the images that this node has brought into the engine or holds, except
    /// those that are in `kept`, or that a container uses.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn unused(
        &self,
        kept: &BTreeSet<PinnedImage>,
    ) -> Result<BTreeSet<String>, ImageError> {
        let images = self.engine.all_images().await?;
        let mut ids: BTreeSet<String> = images
            .into_iter()
            .filter(|image| self.owns(image) || self.hold_of(image).is_some())
            .map(|image| image.id)
            .collect();
        if ids.is_empty() {
            return Ok(ids);
        }

        for container in self.containers().await? {
            ids.remove(&container.image_id);
        }
        for image in kept {
            if let Some(local) = self.engine.find_image(image).await? {
                ids.remove(&local.id);
            }
        }

        Ok(ids)
    }

    /// Removes an image that [`Self::unused`] has listed, or only its hold if a person has built,
    /// pulled or tagged it. The engine deletes an image that has no other name.
    ///
    /// # Errors
    ///
    /// The engine refuses, as for an image that a container uses by now.
    pub async fn remove(&self, id: &str) -> Result<(), ImageError> {
        let Some(image) = self.engine.local_image(id).await? else {
            return Ok(());
        };

        if !self.owns(&image) {
            if let Some(hold) = self.hold_of(&image) {
                self.engine.remove_tag(hold).await?;
            }
            return Ok(());
        }

        // The engine removes the image together with its last tag. The marks go last, so that the
        // image is still marked if the engine refuses.
        let mut tags: Vec<&str> = image.tags().collect();
        tags.sort_by_key(|tag| tag.contains(SEPARATOR));
        for tag in tags {
            self.engine.remove_tag(tag).await?;
        }

        // Podman keeps an image without tags if it was pulled by digest, so remove it by its id.
        let remaining = self.engine.local_image(id).await?;
        let is_left_untagged = remaining.is_some_and(|image| image.tags().next().is_none());
        if is_left_untagged {
            self.engine.remove_tag(id).await?;
        }
        Ok(())
    }

    /// Marks the image `id`, which has arrived as `name`. An unmarked image is never removed.
    pub(super) async fn mark(&self, id: &str, name: &str) {
        let ImageName { repository, tag, .. } = ImageName::parse(name);
        let mark = format!("{repository}:{tag}{}{}", self.mark_infix(), short_id(id));

        if let Err(error) = self.engine.add_tag(id, &mark).await {
            tracing::debug!(image = name, %error, "the image has no mark");
        }
    }

    /// Gives `image` a hold, unless it has one. After a failure, the next check of the images tries
    /// again.
    pub(super) async fn hold(&self, image: &LocalImage) {
        if self.hold_of(image).is_some() {
            return;
        }

        let hold = format!("{}{}", self.hold_prefix(), short_id(&image.id));
        if let Err(error) = self.engine.add_tag(&image.id, &hold).await {
            tracing::debug!(image = image.id, %error, "the image has no hold");
        }
    }

    /// Moves the tag of `image` to `local`, so that `docker compose up` would run the same image.
    ///
    /// The tag moves forward to a newer image, as it would with a pull. It moves back, as after a
    /// failed update, only from an image that this node has pulled and that nothing else uses.
    pub(super) async fn align_tag(
        &self,
        image: &PinnedImage,
        local: &LocalImage,
    ) -> Result<(), EngineError> {
        let Some(tagged) = self.engine.local_image(&image.name).await? else {
            return Ok(());
        };
        if tagged.id == local.id {
            return Ok(());
        }

        // Only images from a registry have digests.
        let are_both_pulled =
            !local.digests(&image.name).is_empty() && !tagged.digests(&image.name).is_empty();
        let is_update = are_both_pulled && local.is_newer_than(&tagged);

        // An ended container of Covey does not count as a use.
        let is_used = self.containers().await?.iter().any(|container| {
            container.image_id == tagged.id
                && (container.is_running() || container.label(NODE_LABEL).is_none())
        });
        let is_rollback = self.owns(&tagged) && !is_used && local.belongs_to(&image.name);

        if is_update || is_rollback {
            self.engine.add_tag(&local.id, &image.name).await?;
        }
        Ok(())
    }

    /// Returns `true` if this node has marked `image`, and nobody else has given it a name.
    pub(super) fn owns(&self, image: &LocalImage) -> bool {
        let hold = self.hold_of(image);
        let tags: Vec<&str> = image.tags().filter(|tag| Some(*tag) != hold).collect();
        has_only_own_tags(&tags, &self.mark_infix())
    }

    fn hold_of<'a>(&self, image: &'a LocalImage) -> Option<&'a str> {
        let prefix = self.hold_prefix();
        image.tags().find(|tag| tag.starts_with(&prefix))
    }

    fn hold_prefix(&self) -> String {
        format!("{HOLD_REPOSITORY}:{}-", self.node.short())
    }

    /// Returns the text that all marks of this node contain.
    fn mark_infix(&self) -> String {
        format!("{SEPARATOR}{}-", self.node.short())
    }
}

impl Engine {
    /// Leaves an image to Compose: points its tag to it, and drops the marks, so that no node
    /// removes it.
    pub(in crate::runtime::container) async fn hand_over_image(
        &self,
        image: &PinnedImage,
    ) -> Result<(), EngineError> {
        let Some(local) = self.find_image(image).await? else {
            return Err(EngineError::Missing(format!("the image {} is missing", image.name)));
        };
        if !image.has_tag() {
            // Compose can pull exactly this image again.
            return Ok(());
        }

        self.add_tag(&local.id, &image.name).await?;
        let marks: Vec<&str> = local.tags().filter(|tag| tag.contains(SEPARATOR)).collect();
        for mark in marks {
            self.remove_tag(mark).await?;
        }

        Ok(())
    }

    pub(super) async fn all_images(&self) -> Result<Vec<LocalImage>, EngineError> {
        self.get("/images/json").await
    }

    async fn remove_tag(&self, name: &str) -> Result<(), EngineError> {
        self.call(Method::DELETE, &format!("/images/{name}?noprune=true"), None)
            .await
            .map(drop)
    }
}

fn short_id(id: &str) -> &str {
    id.trim_start_matches("sha256:").get(..12).unwrap_or_default()
}

/// Returns `true` if an image has a mark with `infix`, and no name that the node has not given it.
fn has_only_own_tags(tags: &[&str], infix: &str) -> bool {
    // Each mark begins with the name under which the node has pulled the image.
    let pulled_names: Vec<&str> = tags
        .iter()
        .filter_map(|tag| tag.split_once(infix))
        .map(|(name, _)| name)
        .collect();
    if pulled_names.is_empty() {
        return false;
    }

    tags.iter().all(|name| {
        let ImageName { tag, digest, .. } = ImageName::parse(name);
        let is_mark_or_alias = tag.contains(infix) || tag.starts_with(ALIAS_PREFIX);
        let is_pulled_name = pulled_names
            .iter()
            .any(|pulled| is_of_repository(pulled, name) && ImageName::parse(pulled).tag == tag);

        digest.is_some() || is_mark_or_alias || is_pulled_name
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn image_that_another_has_pulled_or_tagged_is_not_owned() {
        let is_owned = |tags: &[&str]| has_only_own_tags(tags, ".covey-me-");

        assert!(is_owned(&["app:1.covey-me-7"]));
        assert!(is_owned(&["app:1.covey-me-7", "docker.io/library/app:1"]));
        assert!(!is_owned(&["app:1.covey-me-7", "app:known-good"]));
        assert!(!is_owned(&["app:1.covey-other-7", "app:1"]));
        assert!(!is_owned(&[]));
    }
}
