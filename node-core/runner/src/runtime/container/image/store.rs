//! The images of one node in its engine (Docker or Podman).
//!
//! A tag such as `postgres:16` can move to another image at any time. A *pin* adds a digest or an
//! image id to the name, so that a service keeps running the same image. [`ImageStore`] pulls the
//! pinned images before a start, finds the pins of running containers, and looks for newer images.

use std::{collections::BTreeMap, fmt::Display, sync::Arc, time::Duration};

use covey_types::{
    Name, NodeId,
    agent::{
        ExitReason, Project,
        image::{ImageName, PinnedImage, ServiceImages, login_secret, reference},
    },
};
use serde::Deserialize;
use tokio::time::sleep;

use super::{RegistryLogin, local::LocalImage, pull::login_advice};
use crate::{
    log::InstanceLog,
    node_api::NodeApi,
    runtime::{
        container::engine::{Engine, EngineError, NODE_LABEL},
        resources::RuntimeResources,
    },
};

/// Interval at which a start that waits for a pull looks for a copy of the image.
const COPY_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// Time for a pull to end and mark its image, once the engine has that image.
const PULL_END_GRACE: Duration = Duration::from_secs(3);

/// The images in this node's engine, with access to the logins that are needed to pull more.
#[derive(Clone, Debug)]
pub struct ImageStore {
    pub(super) engine: Engine,
    pub(super) node: NodeId,
    api: Arc<dyn NodeApi>,
    /// Log that shows the progress of pulls.
    log: Option<InstanceLog>,
}

/// Failure of the engine or a registry, in their words. No container is affected.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ImageError(String);

/// A container in the engine's list, with just the fields that show whether its image is in use.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ImageUser {
    #[serde(rename = "ImageID")]
    pub(super) image_id: String,
    /// Time of creation, in seconds since 1970.
    created: i64,
    state: String,
    labels: Option<BTreeMap<String, String>>,
}

/// Newest image under a tag.
enum NewestImage {
    /// The image that the service already has.
    Current,
    /// Image with this id, which a person has built or pulled on this computer.
    Local(String),
    /// Image with this digest in the registry.
    Remote(String),
}

impl ImageStore {
    pub(in crate::runtime::container) fn new(engine: Engine, programs: &RuntimeResources) -> Self {
        Self { engine, node: programs.node, api: Arc::clone(&programs.agent_api), log: None }
    }

    pub(crate) async fn connect(
        programs: &RuntimeResources,
        log: Option<InstanceLog>,
    ) -> Result<Self, ImageError> {
        let engine = Engine::find()
            .await
            .map_err(|error| ImageError::new(ExitReason::from(error)))?;
        Ok(Self { log, ..Self::new(engine, programs) })
    }

    /// Pulls the missing images of a project, and returns the project with pins that this engine
    /// knows.
    ///
    /// The original pins may not work here, because an image loses its digest when it is copied
    /// from another engine.
    pub(in crate::runtime::container) async fn resolve(
        mut self,
        project: &Project,
        log: &InstanceLog,
    ) -> Result<Project, EngineError> {
        self.log = Some(log.clone());
        let mut project = project.clone();

        for service in project.services.values_mut() {
            let image = service.pinned_image();
            let is_pinned = image.hash().is_some();

            // Without DNS a pull hangs, while the node may be copying the image from a member.
            let local = tokio::select! {
                pulled = Box::pin(self.find_or_pull(&image)) => pulled?,
                copied = Box::pin(self.await_copy(&image)), if image.id.is_some() => copied,
            };
            // The first pin follows the start, and will be this image.
            if is_pinned || !project.standalone {
                self.hold(&local).await;
            }
            if !is_pinned {
                continue;
            }

            if image.has_tag()
                && let Err(error) = self.align_tag(&image, &local).await
            {
                tracing::debug!(image = image.name, %error, "the tag stays with another image");
            }

            // The service keeps its digest only if this engine knows the image by that digest.
            let digests = local.digests(&image.name);
            service.digest = image.digest.filter(|digest| digests.contains(&digest.as_str()));
            service.image_id = Some(local.id);
        }

        Ok(project)
    }

    /// Returns `true` if the engine has `image`.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn has(&self, image: &PinnedImage) -> Result<bool, ImageError> {
        Ok(self.engine.find_image(image).await?.is_some())
    }

    /// Like [`Self::has`], and keeps the engine from dropping a pinned image when its tag moves.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn keep(&self, image: &PinnedImage) -> Result<bool, ImageError> {
        let Some(local) = self.engine.find_image(image).await? else {
            return Ok(false);
        };

        if image.hash().is_some() {
            self.hold(&local).await;
        }
        Ok(true)
    }

    /// Returns `true` if the engine has `image` to copy. An unpinned one must be in no registry.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn offers(&self, image: &PinnedImage) -> Result<bool, ImageError> {
        let Some(local) = self.engine.find_image(image).await? else {
            return Ok(false);
        };
        if image.hash().is_some() || image.never_pull {
            return Ok(true);
        }

        let pin = self.engine.pin_of(&image.name, &local.id).await?;
        Ok(!self.is_in_registry(&pin).await)
    }

    /// Pulls an image for the architecture of this computer, unless the engine has it.
    ///
    /// # Errors
    ///
    /// No registry has the image, or the pull fails.
    pub async fn ensure(&self, image: &PinnedImage) -> Result<(), ImageError> {
        Box::pin(self.find_or_pull(image)).await?;
        Ok(())
    }

    /// Returns the image of each service of the instance `agent`, pinned to the running image.
    ///
    /// For an agent that is a single container, a locally built image is left unpinned, so that the
    /// agent picks up each new build.
    ///
    /// # Errors
    ///
    /// The engine does not answer.
    pub async fn running(
        &self,
        agent: &Name,
        project: &Project,
    ) -> Result<ServiceImages, ImageError> {
        let node = self.node.to_string();
        let mut containers = self.containers().await?;
        containers.retain(|container| {
            container.label(NODE_LABEL) == Some(node.as_str())
                && container.label("covey.agent") == Some(agent.as_str())
        });
        containers.sort_by_key(|container| container.created);

        let mut images = ServiceImages::new();
        for (name, service) in &project.services {
            let mut image = service.pinned_image();
            let newest_container = containers
                .iter()
                .rfind(|container| container.label("covey.service") == Some(name.as_str()));

            if image.id.is_none()
                && let Some(container) = newest_container
            {
                let mut pin = self.engine.pin_of(&image.name, &container.image_id).await?;
                pin.digest = image.digest.clone().or(pin.digest);
                if !project.standalone || self.is_in_registry(&pin).await {
                    image = pin;
                }
            }
            images.insert(name.clone(), image);
        }
        Ok(images)
    }

    /// Returns the hash of a newer image under the tag of `image`, if there is one. Pulls nothing.
    ///
    /// # Errors
    ///
    /// The registry is unreachable, or refuses.
    pub async fn newer(&self, image: &PinnedImage) -> Result<Option<String>, ImageError> {
        match self.newest(image).await? {
            NewestImage::Current => Ok(None),
            NewestImage::Local(id) => {
                let pin = self.engine.pin_of(&image.name, &id).await?;
                Ok(pin.hash().map(str::to_owned))
            }
            NewestImage::Remote(digest) => Ok(Some(digest)),
        }
    }

    /// Gets the newest image under the tag of `image`. Returns its pin; `None` if it is the same.
    ///
    /// # Errors
    ///
    /// The pull fails.
    pub async fn pull_newer(&self, image: &PinnedImage) -> Result<Option<PinnedImage>, ImageError> {
        let name = &image.name;
        let current_id = self.engine.find_image(image).await?.map(|local| local.id);

        let pin = match self.newest(image).await {
            Ok(NewestImage::Current) => return Ok(None),
            Ok(NewestImage::Local(id)) => self.engine.pin_of(name, &id).await?,
            Ok(NewestImage::Remote(digest)) => {
                let pulled = self.pull(&reference(name, Some(&digest)), name).await?;
                self.engine.add_tag(&pulled.id, name).await?;
                PinnedImage { digest: Some(digest), id: Some(pulled.id), ..image.clone() }
            }
            // A pull may still succeed, for example through a mirror.
            Err(_) => {
                tracing::debug!(image = %name, "digest look-up failed, pulling by tag");
                let pulled = self.pull(name, name).await?;
                self.engine.pin_of(name, &pulled.id).await?
            }
        };

        if pin.id == current_id { Ok(None) } else { Ok(Some(pin)) }
    }

    pub(super) async fn containers(&self) -> Result<Vec<ImageUser>, EngineError> {
        self.engine.containers(None).await
    }

    /// Finds the newest image under the tag of `image`, in the engine or in the registry.
    async fn newest(&self, image: &PinnedImage) -> Result<NewestImage, ImageError> {
        let name = &image.name;
        // The image that the service is pinned to, and the image that has the tag in this engine.
        let current = self.engine.find_image(image).await?;
        let tagged = self.engine.local_image(name).await?;

        // An image without a digest did not come from a registry. It counts as the service's own
        // build, unless the service runs a pulled image and the build is not known to be newer.
        let is_local_build = match &tagged {
            _ if image.never_pull => true,
            Some(tagged) if tagged.digests(name).is_empty() => {
                image.digest.is_none()
                    || current.as_ref().is_some_and(|old| tagged.is_newer_than(old))
            }
            Some(_) => false,
            None => image.remote_reference().is_none(),
        };
        let newer_local = tagged
            .filter(|new| current.as_ref().is_none_or(|old| new.is_newer_than(old)))
            .map(|new| NewestImage::Local(new.id));

        // Do not ask the registry about a local build: anyone could have published an unrelated
        // image under the same name.
        if is_local_build {
            return Ok(newer_local.unwrap_or(NewestImage::Current));
        }

        match self.newest_in_registry(image, current.as_ref()).await {
            Ok(newest) => Ok(newest),
            Err(error) => newer_local.ok_or_else(|| {
                let advice = login_advice(name, &error.to_string());
                ImageError(format!("{name}{advice}: {error}"))
            }),
        }
    }

    /// Compares the registry's image under the tag of `image` with the engine's copy, `current`.
    async fn newest_in_registry(
        &self,
        image: &PinnedImage,
        current: Option<&LocalImage>,
    ) -> Result<NewestImage, ImageError> {
        let name = &image.name;
        let login = self.login(name).await;
        let digest = self.engine.remote_digest(name, login.as_ref()).await?;
        if image.digest.as_ref() == Some(&digest)
            || current.is_some_and(|local| local.digests(name).contains(&digest.as_str()))
        {
            return Ok(NewestImage::Current);
        }

        // The digest of a tag also changes with the images for other processors.
        if let Some(local) = current
            && self
                .engine
                .has_same_image(image, local, &digest, login.as_ref())
                .await
        {
            tracing::debug!(image = %name, "only the images of other platforms have changed");
            return Ok(NewestImage::Current);
        }

        // The registry has a different image. But some engines give local builds a digest too, so
        // an image that this node has not pulled may be such a build. It is only replaced if the
        // registry knows its digest.
        let may_be_built = image.digest.is_some() && current.is_some_and(|local| !self.owns(local));
        if may_be_built && !self.is_in_registry(image).await {
            return Err(ImageError::new(
                "the registry does not know the image that runs; update it by hand once, unless \
                 you have built it yourself",
            ));
        }

        Ok(NewestImage::Remote(digest))
    }

    /// Waits until the engine has had `image` for [`PULL_END_GRACE`]. Cancel safe.
    async fn await_copy(&self, image: &PinnedImage) -> LocalImage {
        loop {
            sleep(COPY_POLL_INTERVAL).await;
            if let Ok(Some(local)) = self.engine.find_image(image).await {
                sleep(PULL_END_GRACE).await;
                return local;
            }
        }
    }

    async fn find_or_pull(&self, image: &PinnedImage) -> Result<LocalImage, EngineError> {
        if let Some(local) = self.engine.find_image(image).await? {
            return Ok(local);
        }

        if image.never_pull && image.hash().is_none() {
            return Err(EngineError::Missing(format!(
                "the image {} is not on this computer, and must not be pulled: build or load it",
                image.name
            )));
        }
        let Some(source) = image.remote_reference() else {
            let ImageError(message) = ImageError::missing(image);
            return Err(EngineError::Missing(message));
        };
        self.pull(&source, &image.name).await
    }

    /// Pulls `source`, and marks the image as `name` unless the engine had it before.
    ///
    /// The mark allows the node to remove the image later.
    async fn pull(&self, source: &str, name: &str) -> Result<LocalImage, EngineError> {
        let earlier_images = self.engine.all_images().await?;
        self.engine
            .pull(source, self.login(name).await.as_ref(), self.log.as_ref())
            .await?;

        let pulled: LocalImage = self.engine.get(&format!("/images/{source}/json")).await?;
        if earlier_images.iter().all(|earlier| earlier.id != pulled.id) {
            self.mark(&pulled.id, name).await;
        }
        Ok(pulled)
    }

    /// Returns `true` if the registry confirms that it has `image`.
    async fn is_in_registry(&self, image: &PinnedImage) -> bool {
        let Some(source) = image.remote_reference() else {
            return false;
        };
        self.engine
            .remote_digest(&source, self.login(&source).await.as_ref())
            .await
            .is_ok()
    }

    /// Returns the login for the registry of `image`: from the secrets of the cluster, or else from
    /// the user of this computer.
    async fn login(&self, image: &str) -> Option<RegistryLogin> {
        let registry = ImageName::parse(image).registry;
        let secrets = self
            .api
            .secrets(vec![login_secret(registry)?])
            .await
            .unwrap_or_default();

        secrets
            .first()
            .and_then(|(_, value)| RegistryLogin::from_secret(value, registry))
            .or_else(|| RegistryLogin::of_user(registry))
    }
}

impl ImageUser {
    pub(super) fn is_running(&self) -> bool {
        matches!(self.state.as_str(), "running" | "paused")
    }

    pub(super) fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }
}

impl ImageError {
    pub(super) fn new(cause: impl Display) -> Self {
        Self(cause.to_string())
    }

    pub(super) fn missing(image: &PinnedImage) -> Self {
        Self(format!(
            "the build of {} that the stack runs is in no registry, and not on this computer; \
             `covey pull` changes to a new build",
            image.name
        ))
    }
}

impl From<EngineError> for ImageError {
    fn from(error: EngineError) -> Self {
        Self::new(error)
    }
}
