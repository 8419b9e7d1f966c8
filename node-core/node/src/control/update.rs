//! Commands about the versions of an agent: history, update, rollback and newer images.

use std::{sync::Arc, time::Duration};

use covey_core::{
    Command,
    node::{SpecVersionState, SpecVersionView},
};
use covey_types::{
    Name,
    agent::{
        AgentSpec, SpecError,
        difference::{self, FieldChange},
        image::ImageDigests,
    },
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, requests::requests_with};
use crate::{
    operations::{backup::replace, mounts::abandoned_folder},
    rpc::PeerQuery as _,
    work::images::{DigestQuery, running_instance},
};

requests_with! {
    {
        /// Name of the agent, or of one of its replicas.
        pub name: Name,
    }
    /// Lists the kept versions of an agent's specification, the latest first.
    GetAgentHistory
    /// Pulls the images of a running agent on its node, and updates the agent if they have changed.
    PullAgentImages
}

impl PullAgentImages {
    /// Maximum duration of the pull.
    pub const TIMEOUT: Duration = DigestQuery::TIMEOUT;
}

/// Updates an agent to a specification, and keeps its pin. A stopped agent stays stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct UpdateAgent {
    #[ts(type = "SpecDraft")]
    pub spec: AgentSpec,
}

/// Updates an agent to an earlier specification, which becomes its latest version. By default, the
/// data of the agent stays as it is, unless the update to the present version has not ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RollBackAgent {
    pub name: Name,
    /// Number of the version; default: the one that was in effect before the latest.
    pub version: Option<u32>,
    /// `true` to restore the data that this version left. Later changes are kept as a conflict.
    pub with_data: Option<bool>,
}

pub(super) async fn history(
    control: &Control,
    request: GetAgentHistory,
) -> ApiResult<Vec<SpecVersionView>> {
    let name = request.name.clone();
    let versions = control.node.read(move |node| node.spec_versions(&name)).await?;
    if versions.is_empty() {
        return Err(ErrorCode::UnknownAgent { name: request.name }.into());
    }
    Ok(versions)
}

pub(super) async fn update(control: &Control, request: UpdateAgent) -> ApiResult<Vec<FieldChange>> {
    let UpdateAgent { spec } = request;
    let name = spec.name.clone();
    let before = spec_in_effect(control, &name).await?;
    check_mounts(control, &spec).await?;
    control.node.parts.content.sync_program(&spec).await?;
    control.execute(Command::UpdateAgent { spec: Box::new(spec) }).await?;
    let after = spec_in_effect(control, &name).await?;
    Ok(difference::between(&before, &after))
}

/// Fails if a service would find a bind mount empty after an update to `spec`.
pub(super) async fn check_mounts(control: &Control, spec: &AgentSpec) -> ApiResult<()> {
    match Box::pin(abandoned_folder(&control.node, spec)).await {
        Some(reason) => Err(ErrorCode::BadSpec { reason }.into()),
        None => Ok(()),
    }
}

pub(super) async fn roll_back(
    control: &Control,
    request: RollBackAgent,
) -> ApiResult<Vec<FieldChange>> {
    let RollBackAgent { name, version, with_data } = request;
    let number = match version {
        Some(number) => number,
        None => previous_version(control, &name, with_data == Some(true)).await?,
    };
    let agent = name.clone();
    let spec = control.node.read(move |node| node.spec_version(&agent, number).cloned()).await?;
    let spec = spec.ok_or_else(|| ErrorCode::bad_value("version", number.to_string()))?;
    let spec = Arc::unwrap_or_clone(spec);
    if with_data != Some(true) {
        return update(control, UpdateAgent { spec }).await;
    }

    let changes = difference::between(&*spec_in_effect(control, &name).await?, &spec);
    check_mounts(control, &spec).await?;
    replace::roll_back(&control.node, spec, number).await?;
    Ok(changes)
}

/// Returns the number of the version before the latest one.
///
/// A rollback makes the program one of this node's user. That user must therefore name a version of
/// a third user explicitly. The same goes for a rollback `with_data` after a failed update, which
/// would only take the latest work from the version in effect.
async fn previous_version(control: &Control, name: &Name, with_data: bool) -> ApiResult<u32> {
    let versions = history(control, GetAgentHistory { name: name.clone() }).await?;
    let previous = versions.first().and_then(|latest| {
        Some((latest, versions.iter().find(|version| Some(version.number) == latest.previous)?))
    });
    let (latest, previous) =
        previous.ok_or_else(|| needs("a rollback", "an earlier version of the agent"))?;
    if with_data && matches!(latest.state, SpecVersionState::Failed { .. }) {
        let needed = "the number of the version, because the last update has failed and is undone; \
                      `covey agent history` lists the numbers";
        return Err(needs("a rollback with data", needed));
    }
    if ![latest.author, control.node.id()].contains(&previous.author) {
        let needed =
            "the number of the version, because the previous one comes from a third computer";
        return Err(needs("this rollback", needed));
    }
    Ok(previous.number)
}

pub(super) async fn pull(
    control: &Control,
    request: PullAgentImages,
) -> ApiResult<Vec<FieldChange>> {
    let name = request.name;
    let present = spec_in_effect(control, &name).await?;
    let images = present.runtime.tagged_images();
    if images.is_empty() {
        return Err(needs("a pull", "an agent whose image has a tag"));
    }
    if images.iter().any(|(_, digest)| digest.is_none()) {
        // An update can only leave, and fall back to, images that are fixed.
        let running = query_digests(control, &present, false).await?;
        set_digests(control, &name, &running).await?;
    }
    let newest = query_digests(control, &present, true).await?;
    if newest.is_empty() {
        return Err(needs("a pull", "an image that comes from a registry"));
    }
    set_digests(control, &name, &newest).await
}

async fn query_digests(
    control: &Control,
    spec: &Arc<AgentSpec>,
    pulls: bool,
) -> ApiResult<ImageDigests> {
    let shared_spec = Arc::clone(spec);
    let instance = control.node.read(move |node| running_instance(node, &shared_spec)).await?;
    let (agent, node) =
        instance.ok_or_else(|| ErrorCode::NotRunning { name: spec.name.clone() })?;
    let response = control.node.parts.rpc.query(node, &DigestQuery { agent, pulls }).await;
    response
        .unwrap_or_else(|| Err("the agent's computer did not answer".to_owned()))
        .map_err(unavailable)
}

/// Updates an agent to the images with these digests. Reads its specification again, which may have
/// changed during a pull.
async fn set_digests(
    control: &Control,
    name: &Name,
    digests: &ImageDigests,
) -> ApiResult<Vec<FieldChange>> {
    let present = spec_in_effect(control, name).await?;
    let mut spec = AgentSpec::clone(&present);
    spec.runtime.clear_digests(|image| digests.contains_key(image));
    spec.runtime.fill_digests(digests);
    if spec == *present { Ok(Vec::new()) } else { update(control, UpdateAgent { spec }).await }
}

async fn spec_in_effect(control: &Control, name: &Name) -> ApiResult<Arc<AgentSpec>> {
    let agent = name.clone();
    let spec = control.node.read(move |node| node.spec(&agent).cloned()).await?;
    spec.ok_or_else(|| ErrorCode::UnknownAgent { name: name.clone() }.into())
}

fn unavailable(reason: String) -> ApiError {
    ErrorCode::Unavailable { reason }.into()
}

fn needs(action: &'static str, needs: &'static str) -> ApiError {
    SpecError::Needs { field: action, needs }.into()
}
