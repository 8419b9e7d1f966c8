//! Images that the engine has, and their pins.
//!
//! A tag such as `latest` may stand for another image tomorrow. A *pin* fixes the image by its
//! digest, with which any computer can pull it, and by its id, which also exists for an image that
//! was built locally.

use covey_types::agent::image::{ImageName, PinnedImage, is_digest};
use hyper::Method;
use serde::Deserialize;
use serde_json::Value;

use crate::runtime::container::engine::{Engine, EngineError};

/// Description of an image.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(in crate::runtime::container) struct LocalImage {
    pub(in crate::runtime::container) id: String,
    repo_tags: Option<Vec<String>>,
    /// Names of the form `REPOSITORY@DIGEST`.
    repo_digests: Option<Vec<String>>,
    /// Time of the build: a date in a description, and a number in a list.
    #[serde(default)]
    created: Value,
    /// Processor, such as `arm`, and its variant, such as `v7`. A list has neither.
    pub(super) architecture: Option<String>,
    pub(super) variant: Option<String>,
}

impl LocalImage {
    pub(super) fn tags(&self) -> impl Iterator<Item = &str> {
        self.repo_tags.iter().flatten().map(String::as_str)
    }

    /// Returns the image's digests in the repository of `name`. Only Docker's containerd store has
    /// any for an image that was built or loaded.
    pub(super) fn digests(&self, name: &str) -> Vec<&str> {
        let wanted = ImageName::parse(name);

        let mut digests = Vec::new();
        for reference in self.repo_digests.as_deref().unwrap_or_default() {
            let known = ImageName::parse(reference);
            // Podman names the images that it has built `localhost/NAME`, and gives them digests.
            if known.registry == "localhost" || !known.shares_repository(wanted) {
                continue;
            }

            if let Some(digest) = known.digest
                && is_digest(digest)
            {
                digests.push(digest);
            }
        }

        digests
    }

    /// Returns `true` if the image has a tag or a digest in the repository of `name`.
    ///
    /// A specification can pair any name with any image id. Without this check, it could point a
    /// tag such as `postgres:16` to an unrelated image, which other containers would then run.
    pub(super) fn belongs_to(&self, name: &str) -> bool {
        !self.digests(name).is_empty() || self.tags().any(|tag| is_of_repository(tag, name))
    }

    pub(super) fn is_newer_than(&self, other: &Self) -> bool {
        self.created.as_str() > other.created.as_str()
    }
}

impl Engine {
    /// Describes the image with this name or id; `None` if the engine lacks it.
    pub(super) async fn local_image(&self, name: &str) -> Result<Option<LocalImage>, EngineError> {
        match self.get(&format!("/images/{name}/json")).await {
            Ok(image) => Ok(Some(image)),
            Err(EngineError::Missing(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Finds an image by its pin, or by its tag if it has no pin.
    pub(in crate::runtime::container) async fn find_image(
        &self,
        image: &PinnedImage,
    ) -> Result<Option<LocalImage>, EngineError> {
        let names = [image.remote_reference(), image.id.clone(), copy_alias(image)];
        for name in names.into_iter().flatten() {
            if let Some(found) = self.local_image(&name).await? {
                return Ok(Some(found));
            }
        }

        Ok(None)
    }

    /// Returns the pin of the image `id`, which a service knows as `name`.
    pub(in crate::runtime::container) async fn pin_of(
        &self,
        name: &str,
        id: &str,
    ) -> Result<PinnedImage, EngineError> {
        let local: LocalImage = self.get(&format!("/images/{id}/json")).await?;
        let digest = match ImageName::parse(name).digest {
            Some(digest) => Some(digest.to_owned()),
            None => self.portable_digest(name, &local.digests(name)).await?,
        };

        let pinned_id = if is_digest(&local.id) { Some(local.id) } else { None };
        Ok(PinnedImage { name: name.to_owned(), digest, id: pinned_id, never_pull: false })
    }

    /// Gives the image `id` a further name.
    pub(super) async fn add_tag(&self, id: &str, name: &str) -> Result<(), EngineError> {
        let ImageName { repository, tag, .. } = ImageName::parse(name);
        let path = format!("/images/{id}/tag?repo={repository}&tag={tag}");
        self.call(Method::POST, &path, None).await.map(drop)
    }

    /// Chooses the digest that works on computers of any architecture. Podman lists a second digest
    /// next to it, which is only valid for this computer's architecture.
    async fn portable_digest(
        &self,
        name: &str,
        digests: &[&str],
    ) -> Result<Option<String>, EngineError> {
        if digests.len() < 2 || self.podman_version().await?.is_none() {
            return Ok(digests.first().copied().map(str::to_owned));
        }

        let ImageName { registry, path, .. } = ImageName::parse(name);
        for &digest in digests {
            let route = format!("/v4.0.0/libpod/manifests/{registry}/{path}@{digest}/json");
            let manifest: Value = self.get(&route).await.unwrap_or_default();
            // Only the manifest for all architectures has a list of further manifests.
            if manifest.pointer("/manifests/0").is_some() {
                return Ok(Some(digest.to_owned()));
            }
        }

        Ok(None)
    }
}

/// Returns a tag that contains the pinned id of `image`: `REPOSITORY:covey-copy-ID`.
///
/// A copy from another computer can get a different id here, because Docker's image stores compute
/// ids in different ways, and each architecture has its own. With this tag, the pin still finds it.
pub(super) fn copy_alias(image: &PinnedImage) -> Option<String> {
    let id = image.id.as_deref()?.strip_prefix("sha256:")?;
    Some(format!("{}:{ALIAS_PREFIX}{id}", ImageName::parse(&image.name).repository))
}

/// Start of the tag of a [`copy_alias`].
pub(super) const ALIAS_PREFIX: &str = "covey-copy-";

/// Returns `true` if two names of images have the same repository.
pub(in crate::runtime::container) fn is_of_repository(name: &str, image: &str) -> bool {
    ImageName::parse(name).shares_repository(ImageName::parse(image))
}
