//! Container images of an agent, and the pins that keep them from changing unnoticed.
//!
//! A tag such as `postgres:16` points to different images over time. So that every computer runs
//! the same one, each service stores a **pin**: the image's digest and id. The digest finds the
//! image in its registry, for any architecture. The id finds it in a container engine that has
//! built or loaded it.
//!
//! When an update fails or is rolled back, the service remembers the rejected image as **skipped**.

mod name;
mod policy;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use self::{
    name::{ImageName, is_digest, login_secret, reference, registry_host},
    policy::{UpdateMode, UpdatePolicy},
};
use crate::{
    agent::{ProjectService, Runtime},
    secret::SecretName,
};

/// Image of a service, with its pin as far as that is known.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct PinnedImage {
    /// Name as people write it, such as `postgres:16`.
    pub name: String,
    /// Digest in the registry.
    pub digest: Option<String>,
    /// Id in the engine on which the image was pinned.
    pub id: Option<String>,
    /// `true` if the compose file builds the image, or forbids its pull. A digest does not tell,
    /// because Docker's containerd store gives one to every image.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub never_pull: bool,
}

/// Images by the name of their service.
pub type ServiceImages = BTreeMap<String, PinnedImage>;

impl PinnedImage {
    /// Returns the hash that tells this image from others of its name; `None` without a pin.
    #[must_use]
    pub fn hash(&self) -> Option<&str> {
        self.digest.as_deref().or(self.id.as_deref())
    }

    /// Returns `true` if the name refers to a tag, and so may point to a newer image later. A name
    /// such as `postgres@sha256:…` never does.
    #[must_use]
    pub fn has_tag(&self) -> bool {
        !self.name.contains('@')
    }

    /// Returns the name under which a registry has the image; `None` if only its id leads to it.
    #[must_use]
    pub fn remote_reference(&self) -> Option<String> {
        let is_local =
            self.has_tag() && self.id.is_some() && (self.never_pull || self.digest.is_none());
        if is_local {
            return None;
        }

        Some(reference(&self.name, self.digest.as_deref()))
    }
}

impl ProjectService {
    /// Returns the image with its pin.
    #[must_use]
    pub fn pinned_image(&self) -> PinnedImage {
        PinnedImage {
            name: self.image.clone(),
            digest: self.digest.clone(),
            id: self.image_id.clone(),
            never_pull: self.never_pull,
        }
    }

    /// Returns `true` if the image was built or loaded by hand, so that no registry has it.
    #[must_use]
    pub fn has_local_image(&self) -> bool {
        let is_unpullable = self.never_pull || self.pinned_image().remote_reference().is_none();
        is_unpullable && self.image_id.is_some()
    }

    /// Returns the name to give an engine: the id of the image, unless it has a digest.
    #[must_use]
    pub fn image_reference(&self) -> String {
        match (&self.digest, &self.image_id) {
            (None, Some(id)) => id.clone(),
            (digest, _) => reference(&self.image, digest.as_deref()),
        }
    }

    /// Replaces the pin with that of `image`.
    pub fn pin(&mut self, image: &PinnedImage) {
        self.digest.clone_from(&image.digest);
        self.image_id.clone_from(&image.id);
    }

    /// Clears the parts of the pin that still describe the `old` image after an edit.
    ///
    /// If a user changes `postgres:16` to `postgres:17` and leaves the digest alone, that digest
    /// would keep version 16 running. The same goes for the id when the name or digest changes.
    fn clear_stale_pin(&mut self, old: &PinnedImage) {
        if self.image != old.name && self.digest == old.digest {
            self.digest = None;
        }
        if self.image_id == old.id && (self.image != old.name || self.digest != old.digest) {
            self.image_id = None;
        }
    }
}

impl Runtime {
    /// Returns the images of all services.
    #[must_use]
    pub fn images(&self) -> ServiceImages {
        let Self::Project(project) = self else {
            return ServiceImages::new();
        };
        project
            .services
            .iter()
            .map(|(name, service)| (name.clone(), service.pinned_image()))
            .collect()
    }

    /// Returns `true` if some service has the same tag as in `old`, but is now pinned to another
    /// image. A rollback does not count.
    #[must_use]
    pub fn has_newer_image(&self, old: &Self) -> bool {
        let Self::Project(project) = self else { return false };

        for (name, old_image) in old.images() {
            let Some(service) = project.services.get(&name) else {
                continue;
            };

            let has_new_pin = service.pinned_image().hash() != old_image.hash();
            let is_rollback = service.skipped_image.as_deref() == old_image.hash();
            if service.image == old_image.name && has_new_pin && !is_rollback {
                return true;
            }
        }

        false
    }

    /// Returns `true` if `secret` is the login for the registry of an image.
    #[must_use]
    pub fn pulls_with(&self, secret: &SecretName) -> bool {
        self.images().values().any(|image| {
            let registry = ImageName::parse(&image.name).registry;
            login_secret(registry).as_ref() == Some(secret)
        })
    }

    /// Pins the services that have no image id yet. Never changes a digest or id that is set.
    ///
    /// A service takes its own entry of `images`, or else another service's entry for the same
    /// image name. A newly added worker thus runs the same image as the existing web service.
    pub fn add_missing_pins(&mut self, images: &ServiceImages) {
        let Self::Project(project) = self else { return };

        for (name, service) in &mut project.services {
            let own_image = images.get(name).filter(|image| image.name == service.image);
            let image =
                own_image.or_else(|| images.values().find(|image| image.name == service.image));
            let Some(image) = image else { continue };

            let digest_fits = service.digest.is_none() || service.digest == image.digest;
            if service.image_id.is_none() && digest_fits {
                service.pin(image);
            }
        }
    }

    /// Switches services to the pins in `images`, as an image update does. A service is left alone
    /// if a user has given it another image name since `images` was looked up.
    pub fn replace_pins(&mut self, images: &ServiceImages) {
        let Self::Project(project) = self else { return };

        for (name, service) in &mut project.services {
            if let Some(image) = images.get(name)
                && image.name == service.image
            {
                service.pin(image);
            }
        }
    }

    /// Carries the image state of the `old` version over to this edited one, before it is stored.
    ///
    /// A compose file usually has no pins, so applying it again would otherwise update every image.
    /// Services with an unchanged image name keep their pins. Skipped images are kept too, and so
    /// is the update policy unless the edit sets one.
    pub fn inherit_image_state(&mut self, old: &Self) {
        if let (Self::Project(project), Self::Project(old)) = (&mut *self, old) {
            if project.updates.is_none() {
                project.updates.clone_from(&old.updates);
            }

            for (name, service) in &mut project.services {
                let Some(old_service) = old.services.get(name) else {
                    continue;
                };
                service.clear_stale_pin(&old_service.pinned_image());
                service.skipped_image.clone_from(&old_service.skipped_image);
            }
        }

        self.add_missing_pins(&old.images());
    }

    /// Prepares a scratch copy of a runtime for a comparison with `other` that decides whether
    /// containers must restart.
    ///
    /// Skipped images, the update policy and pins that are still missing here do not affect a
    /// running container. They are copied from `other`, so that they don't count as differences.
    pub fn mask_image_bookkeeping(&mut self, other: &Self) {
        if let (Self::Project(project), Self::Project(other)) = (&mut *self, other) {
            project.updates.clone_from(&other.updates);
            for (name, service) in &mut project.services {
                service.skipped_image = other
                    .services
                    .get(name)
                    .and_then(|service| service.skipped_image.clone());
            }
        }

        self.add_missing_pins(&other.images());
    }

    /// Marks the images that this runtime rolls back from as skipped.
    ///
    /// `latest` and `earlier` are the images of the agent's stored versions. If a service goes back
    /// to an `earlier` image, as after a failed update or a rollback, its `latest` image is
    /// skipped.
    pub fn skip_abandoned_images(&mut self, latest: &ServiceImages, earlier: &[ServiceImages]) {
        let Self::Project(project) = self else { return };

        for (name, service) in &mut project.services {
            let image = service.pinned_image();
            let Some(hash) = image.hash() else { continue };

            if service.skipped_image.as_deref() == Some(hash) {
                // A person has installed the image although it was skipped.
                service.skipped_image = None;
                continue;
            }

            if let Some(latest_hash) = latest.get(name).and_then(PinnedImage::hash)
                && latest_hash != hash
                && earlier.iter().any(|images| images.get(name) == Some(&image))
            {
                service.skipped_image = Some(latest_hash.to_owned());
            }
        }
    }
}
