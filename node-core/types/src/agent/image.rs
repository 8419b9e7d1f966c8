//! Images of a runtime, and the pins that fix them.
//!
//! A **pin** is the digest and the id of the image that a tag stood for. The digest finds the image
//! in its registry, for any architecture. The id finds it in an engine that has built or loaded it.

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
}

/// Images by the name of their service.
pub type ServiceImages = BTreeMap<String, PinnedImage>;

impl PinnedImage {
    /// Returns the hash that tells this image from others of its name; `None` without a pin.
    #[must_use]
    pub fn hash(&self) -> Option<&str> {
        self.digest.as_deref().or(self.id.as_deref())
    }

    /// Returns `true` unless the name itself has a digest, and so never stands for a newer image.
    #[must_use]
    pub fn has_tag(&self) -> bool {
        !self.name.contains('@')
    }

    /// Returns the name under which a registry has the image; `None` if only its id is known.
    #[must_use]
    pub fn remote_reference(&self) -> Option<String> {
        let is_local = self.has_tag() && self.digest.is_none() && self.id.is_some();
        (!is_local).then(|| reference(&self.name, self.digest.as_deref()))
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
        }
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

    /// Removes a pin that an edit of the name or the digest has left behind, because it would keep
    /// the former image running.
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
        let Self::Project(project) = self else { return ServiceImages::new() };
        let services = project.services.iter();
        services.map(|(name, service)| (name.clone(), service.pinned_image())).collect()
    }

    /// Returns `true` if a service has followed its tag since `old`, other than by a rollback.
    #[must_use]
    pub fn has_newer_image(&self, old: &Self) -> bool {
        let Self::Project(project) = self else { return false };
        old.images().iter().any(|(name, old)| {
            project.services.get(name).is_some_and(|service| {
                service.image == old.name
                    && service.pinned_image().hash() != old.hash()
                    && service.skipped_image.as_deref() != old.hash()
            })
        })
    }

    /// Returns `true` if `secret` is the login for the registry of an image.
    #[must_use]
    pub fn pulls_with(&self, secret: &SecretName) -> bool {
        let login = |image: PinnedImage| login_secret(ImageName::parse(&image.name).registry);
        self.images().into_values().filter_map(login).any(|login| login == *secret)
    }

    /// Adds the missing pins from `images`. A service that is not among them gets the pin of another
    /// service with the same image.
    pub fn fill_pins(&mut self, images: &ServiceImages) {
        let Self::Project(project) = self else { return };
        for (name, service) in &mut project.services {
            let mut candidates = images.get(name).into_iter().chain(images.values());
            if let Some(image) = candidates.find(|image| image.name == service.image)
                && service.image_id.is_none()
                && (service.digest.is_none() || service.digest == image.digest)
            {
                service.pin(image);
            }
        }
    }

    /// Replaces the pins of the services in `images`, unless a service has another image by now.
    pub fn set_pins(&mut self, images: &ServiceImages) {
        let Self::Project(project) = self else { return };
        for (name, service) in &mut project.services {
            if let Some(image) = images.get(name).filter(|image| image.name == service.image) {
                service.pin(image);
            }
        }
    }

    /// Takes over what an edit of `old` leaves open: pins, skipped images and the update policy.
    pub fn inherit_images(&mut self, old: &Self) {
        if let (Self::Project(project), Self::Project(old)) = (&mut *self, old) {
            project.updates = project.updates.take().or_else(|| old.updates.clone());
            for (name, service) in &mut project.services {
                let Some(old) = old.services.get(name) else { continue };
                service.clear_stale_pin(&old.pinned_image());
                service.skipped_image.clone_from(&old.skipped_image);
            }
        }
        self.fill_pins(&old.images());
    }

    /// Takes over the values of `other` that change no container: first pins, skipped images and the
    /// update policy.
    pub fn align_images(&mut self, other: &Self) {
        if let (Self::Project(project), Self::Project(other)) = (&mut *self, other) {
            project.updates.clone_from(&other.updates);
            for (name, service) in &mut project.services {
                let other = other.services.get(name);
                service.skipped_image = other.and_then(|other| other.skipped_image.clone());
            }
        }
        self.fill_pins(&other.images());
    }

    /// Marks each image of the `latest` version as skipped if its service returns to the image of an
    /// `earlier` version, as after a failed update or a rollback.
    pub fn skip_abandoned_images(&mut self, latest: &ServiceImages, earlier: &[ServiceImages]) {
        let Self::Project(project) = self else { return };
        for (name, service) in &mut project.services {
            let image = service.pinned_image();
            let Some(hash) = image.hash() else { continue };
            if service.skipped_image.as_deref() == Some(hash) {
                // A person has installed it all the same.
                service.skipped_image = None;
                continue;
            }

            let left = latest.get(name).and_then(PinnedImage::hash).filter(|left| *left != hash);
            if left.is_some() && earlier.iter().any(|images| images.get(name) == Some(&image)) {
                service.skipped_image = left.map(str::to_owned);
            }
        }
    }
}
