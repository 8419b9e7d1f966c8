//! Digests under which other computers can pull the images of this engine.

use covey_types::agent::{
    ExitReason,
    image::{ImageDigests, is_digest, reference},
};
use serde::Deserialize;
use serde_json::Value;

use super::engine::{Engine, EngineError};
use crate::log::InstanceLog;

/// Description of an image.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ImageDescription {
    /// Names of the form `REPOSITORY@DIGEST`.
    repo_digests: Option<Vec<String>>,
}

/// Returns the digests of those `images` that a registry has. With `log`, pulls the images first.
pub(crate) async fn image_digests(
    images: &[String],
    log: Option<&InstanceLog>,
) -> Result<ImageDigests, String> {
    let engine = Engine::find().await.map_err(|error| ExitReason::from(error).to_string())?;
    let mut digests = ImageDigests::new();
    // Podman names the images that it has built or imported `localhost/NAME`.
    for image in images.iter().filter(|image| !image.starts_with("localhost/")) {
        if log.is_some() {
            engine.pull(image, log).await.map_err(|error| error.to_string())?;
        }
        let digest = engine.digest(image).await.map_err(|error| error.to_string())?;
        digests.extend(digest.map(|digest| (image.clone(), digest)));
    }
    Ok(digests)
}

impl Engine {
    /// Returns the digest of an image; `None` unless its registry confirms that digest. Engines also
    /// compute digests for images that were built here, which no other computer could pull.
    pub(super) async fn digest(&self, image: &str) -> Result<Option<String>, EngineError> {
        let description: ImageDescription = self.get(&format!("/images/{image}/json")).await?;
        let mut names = description.repo_digests.unwrap_or_default();
        names.retain(|name| is_of_repository(name, image));
        for name in &names {
            // Podman also lists the digest of its own architecture, which another computer may lack.
            let is_portable = names.len() == 1 || self.is_index(name).await;
            if let Some((_, digest)) = name.split_once('@').filter(|(_, digest)| is_digest(digest))
                && is_portable
                && self.pull(name, None).await.is_ok()
            {
                return Ok(Some(digest.to_owned()));
            }
        }
        Ok(None)
    }

    /// Returns `true` if a name stands for a list of images, one for each architecture. Only Podman
    /// has this request; Docker never lists the digest of an entry of such a list.
    async fn is_index(&self, name: &str) -> bool {
        match self.get::<Value>(&format!("/v4.0.0/libpod/manifests/{name}/json")).await {
            Ok(manifest) => manifest.pointer("/manifests/0").is_some(),
            Err(_) => false,
        }
    }
}

/// Returns `true` if `REPOSITORY@DIGEST` names the repository of `image`. Docker omits the default
/// registry, and Podman adds it.
pub(super) fn is_of_repository(name: &str, image: &str) -> bool {
    let short = |name: &str| {
        let name = reference(name, Some(""));
        name.trim_start_matches("docker.io/").trim_start_matches("library/").to_owned()
    };
    short(name) == short(image)
}
