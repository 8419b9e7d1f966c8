//! Commands about the images of an agent, and logins for their registries.
//!
//! A tag such as `latest` stands for different images over time, so a specification also records
//! a *pin*: the digest of the exact image in use. A pull fetches newer images on the agent's node,
//! and then changes the pins by an ordinary update, which can be rolled back.

use std::time::Duration;

use covey_node_logic::{Command, node::ImagesView};
use covey_runner::{LoginCheck, RegistryLogin};
use covey_types::{
    Name,
    agent::{
        AgentSpec, Runtime, UnprotectedLocation,
        difference::FieldChange,
        image::{ServiceImages, UpdateMode, UpdatePolicy, login_secret, registry_host},
    },
    secret::SecretValue,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ApiError, ApiResult, Control, ErrorCode, UpdateAgent,
    requests::requests_with,
    update::{ask_about_images, needs, spec_in_effect, update},
};
use crate::{
    images::{ImageAction, ImageQuery},
    rpc::PeerQuery as _,
};

requests_with! {
    {
        /// Name of the agent, or of one of its replicas.
        pub name: Name,
    }
    /// Lists the images of an agent, with their updates.
    GetAgentImages
    /// Looks for newer images of an agent now, without a pull.
    CheckAgentImages
}

/// Pulls the images of an agent on its node, and updates the agent if they have changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PullAgentImages {
    pub name: Name,
    /// Services to update; default: all.
    pub services: Option<Vec<String>>,
}

impl PullAgentImages {
    /// Maximum duration of the pull.
    pub const TIMEOUT: Duration = ImageQuery::TIMEOUT;
}

/// Sets what Covey does when newer images of an agent become available. Restarts nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetAgentUpdates {
    pub name: Name,
    pub policy: UpdatePolicy,
}

/// Stores the login for a registry as a secret, unless the registry refuses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct LogInToRegistry {
    /// Host of the registry, such as `ghcr.io`.
    pub registry: String,
    pub user: String,
    /// Password or access token.
    pub password: SecretValue,
}

/// Outcome of [`LogInToRegistry`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LoginStored {
    /// Reason why the login could not be tried; `None` if the registry has accepted it.
    pub untested: Option<String>,
}

pub(super) async fn list(control: &Control, request: GetAgentImages) -> ApiResult<ImagesView> {
    let name = request.name.clone();
    let view = control.node.read(move |node| node.images(&name)).await?;
    view.ok_or_else(|| ErrorCode::UnknownAgent { name: request.name }.into())
}

pub(super) async fn check(control: &Control, request: CheckAgentImages) -> ApiResult<()> {
    // Fail early if no image has a tag, because only a tag can point to a newer version.
    tagged_images(control, &request.name).await?;

    ask_about_images(control, &request.name, ImageAction::Check).await?;
    Ok(())
}

pub(super) async fn pull(
    control: &Control,
    request: PullAgentImages,
) -> ApiResult<Vec<FieldChange>> {
    let PullAgentImages { name, services } = request;
    let images = tagged_images(control, &name).await?;

    let services = services.unwrap_or_else(|| images.keys().cloned().collect());
    if let Some(unknown) = services.iter().find(|service| !images.contains_key(*service)) {
        let known = Vec::from_iter(images.into_keys()).join(", ");
        let reason = format!("{name} has no service {unknown} whose image has a tag");
        return Err(refusal(reason, format!("Choose from {known}.")));
    }

    // If the update fails, the agent is rolled back to its previous specification. A bare tag in
    // that specification would by then point to the new image, so first pin the images that run
    // now.
    if images.values().any(|image| image.hash().is_none()) {
        let running = ask_about_images(control, &name, ImageAction::Pin).await?;
        replace_pins(control, &name, &running).await?;

        for service in &services {
            let is_pinned = running.get(service).is_some_and(|image| image.hash().is_some());
            if !is_pinned {
                let requirement = "an image that has run, and that comes from a registry";
                return Err(needs("a pull", requirement));
            }
        }
    }

    let newer = ask_about_images(control, &name, ImageAction::Pull(services)).await?;
    replace_pins(control, &name, &newer).await
}

pub(super) async fn set_updates(control: &Control, request: SetAgentUpdates) -> ApiResult<()> {
    let current = spec_in_effect(control, &request.name).await?;
    let mut spec = AgentSpec::clone(&current);
    let Runtime::Project(project) = &mut spec.runtime else {
        return Err(needs("an update of images", "an agent whose image has a tag"));
    };
    project.updates = Some(request.policy);

    // An automatic update runs unattended, and relies on the rollback. If the agent keeps data in
    // places that a rollback can't restore, the user has to accept that risk explicitly.
    let draft = spec.clone();
    let obstacles = control.node.read(move |node| node.update_obstacles(&draft)).await?;
    if spec.update_mode() == UpdateMode::Automatic
        && let Some(places) = UnprotectedLocation::list(&obstacles)
    {
        let reason = format!("Covey can't restore {places} if an automatic update fails");
        let next = "To accept that, name each with `--without-rollback`.";
        return Err(refusal(reason, next.to_owned()));
    }

    control.execute(Command::UpdateAgent { spec: Box::new(spec) }).await
}

pub(super) async fn log_in(control: &Control, request: LogInToRegistry) -> ApiResult<LoginStored> {
    let LogInToRegistry { registry, user, password } = request;
    let registry = registry_host(registry.trim()).to_owned();
    let name =
        login_secret(&registry).ok_or_else(|| ErrorCode::bad_value("registry", &registry))?;

    let login = RegistryLogin { registry, user, password };
    let value = login
        .to_secret()
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    let untested = match Box::pin(login.check()).await {
        LoginCheck::Accepted => None,
        LoginCheck::Unknown(reason) => Some(reason),
        LoginCheck::Refused => {
            let next = "Check the user and the password. Many registries need an access token.";
            return Err(refusal(format!("{} refuses this login", login.registry), next.to_owned()));
        }
    };

    control
        .execute(Command::SetSecret { name, value, audience: None })
        .await?;
    Ok(LoginStored { untested })
}

/// Returns the images of an agent that have a tag; fails if there are none.
async fn tagged_images(control: &Control, name: &Name) -> ApiResult<ServiceImages> {
    let mut images = spec_in_effect(control, name).await?.runtime.images();
    images.retain(|_, image| image.has_tag());
    if images.is_empty() {
        return Err(needs("an update of images", "an agent whose image has a tag"));
    }

    Ok(images)
}

/// Updates an agent to use the image digests in `pins`, and returns the changed fields.
///
/// The specification is read again here, because someone may have edited it during a long pull.
async fn replace_pins(
    control: &Control,
    name: &Name,
    pins: &ServiceImages,
) -> ApiResult<Vec<FieldChange>> {
    let current = spec_in_effect(control, name).await?;
    let mut spec = AgentSpec::clone(&current);
    spec.runtime.replace_pins(pins);
    if spec == *current {
        return Ok(Vec::new());
    }

    update(control, UpdateAgent { spec }).await
}

/// Builds a `BadArguments` error that has its own reason and remedy instead of the generic ones.
fn refusal(reason: String, next: String) -> ApiError {
    let why = format!("{reason}.").into();
    ApiError { why, next: next.into(), ..ErrorCode::BadArguments { reason }.into() }
}
