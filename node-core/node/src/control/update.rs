//! Commands about the versions of an agent: history, update and rollback.
//!
//! Each update gives the agent's specification a new, numbered version. A rollback does not remove
//! versions: it is an update to the specification of an earlier version. Both commands return the
//! fields that they have changed.

use std::sync::Arc;

use covey_node_logic::{
    Command,
    node::{SpecVersionState, SpecVersionView},
};
use covey_runner::StartOccasion;
use covey_types::{
    Name,
    agent::{
        AgentSpec, Runtime, SpecError,
        difference::{self, FieldChange},
        image::ServiceImages,
        wait::UpdateDecision,
    },
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, requests::requests_with};
use crate::{
    images::{ImageAction, ask_host},
    operations::{data::replace, mounts::abandoned_folder, stack_text},
    preflight::PreflightQuery,
};

requests_with! {
    {
        /// Name of the agent, or of one of its replicas.
        pub name: Name,
    }
    /// Lists the retained versions of an agent's specification, the latest first.
    GetAgentHistory
}

/// Gives an agent a new specification. An agent that is pinned to a node stays pinned, and a
/// stopped agent stays stopped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct UpdateAgent {
    #[ts(type = "SpecDraft")]
    pub spec: AgentSpec,
}

/// Updates an agent to an earlier specification, which becomes its latest version. By default, the
/// agent's data stays as it is, unless the latest update is still in progress. Ports that have been
/// closed since stay closed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RollBackAgent {
    pub name: Name,
    /// Number of the version; default: the one that was in effect before the latest.
    pub version: Option<u32>,
    /// `true` also restores the data as that version left it. The newer data is not deleted, but is
    /// kept as a conflicting snapshot.
    pub with_data: Option<bool>,
}

/// Decides about an update whose new version does not answer yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct DecideUpdate {
    pub name: Name,
    pub decision: UpdateDecision,
}

pub(super) async fn decide(control: &Control, request: DecideUpdate) -> ApiResult<()> {
    let DecideUpdate { name, decision } = request;
    control.execute(Command::DecideUpdate { name, decision }).await
}

pub(super) async fn history(
    control: &Control,
    request: GetAgentHistory,
) -> ApiResult<Vec<SpecVersionView>> {
    let name = request.name.clone();
    let is_restricted = control.caller.is_restricted_device();
    let versions = control.node.read(move |node| {
        if is_restricted {
            node.redacted_versions(&name)
        } else {
            node.spec_versions(&name)
        }
    });
    let versions = versions.await?;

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
    let query = PreflightQuery::of_draft(&spec, StartOccasion::Update);
    control.node.check_start(query, None).await?;

    // Uploaded program files must be safely on disk before a specification refers to them.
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
    let with_data = with_data.unwrap_or(false);
    let number = match version {
        Some(number) => number,
        None => previous_version(control, &name, with_data).await?,
    };

    let agent = name.clone();
    let stored_spec = control
        .node
        .read(move |node| node.spec_version(&agent, number).cloned())
        .await?
        .ok_or_else(|| ErrorCode::bad_value("version", number.to_string()))?;
    let mut spec = without_closed_ports(control, &stored_spec).await?;

    if let Runtime::Project(project) = &mut spec.runtime {
        // A rollback should not change the policy for image updates. Clear the old version's
        // policy, so that `inherit_image_state` fills in the current one.
        project.updates = None;
        spec.runtime
            .inherit_image_state(&spec_in_effect(control, &name).await?.runtime);
        fetch_images(control, &spec, number).await?;
    }

    // The old compose text may give some secrets other values, which have to be restored too. With
    // neither secrets nor data to restore, the rollback is an ordinary update.
    let secrets = stack_text::secrets_for_rollback(&control.node, &spec).await?;
    if !with_data && secrets.is_empty() {
        return update(control, UpdateAgent { spec }).await;
    }

    let current = spec_in_effect(control, &name).await?;
    let changes = difference::between(&current, &spec);
    check_mounts(control, &spec).await?;

    let occasion = if with_data {
        StartOccasion::Restore
    } else {
        StartOccasion::Update
    };
    let query = PreflightQuery::of_draft(&spec, occasion).with_own_secrets(!secrets.is_empty());
    control.node.check_start(query, None).await?;

    if with_data {
        replace::roll_back(&control.node, spec, number, secrets).await?;
    } else {
        let name = spec.name.clone();
        let spec = Some(Box::new(spec));
        control
            .execute(Command::UpdateAgentWithSecrets { name, spec, secrets })
            .await?;
    }

    Ok(changes)
}

/// Returns an earlier version without the ports that have been closed since. Fails if it differs
/// from the version in effect in nothing else, because the person then expects them to open.
async fn without_closed_ports(control: &Control, earlier: &AgentSpec) -> ApiResult<AgentSpec> {
    let current = spec_in_effect(control, &earlier.name).await?;
    let spec = earlier.without_reopening(&current);

    if spec != *earlier && spec == *current {
        // After a failed update, a rollback to the version in effect only ends the problem.
        let versions = history(control, GetAgentHistory { name: spec.name.clone() }).await?;
        let latest = versions.first().map(|latest| &latest.state);
        if !matches!(latest, Some(SpecVersionState::Failed { .. })) {
            let needed = "a version that differs in more than its ports, because it never reopens \
                          a port that you have closed; to open the port, edit the agent";
            return Err(needs("a rollback", needed));
        }
    }
    Ok(spec)
}

/// Returns the number of the version before the latest one.
///
/// In two cases, the user has to name the version explicitly, and this function fails:
///
/// - The previous version was written neither by this node's user nor by the author of the latest
///   version. A rollback would run that third user's program as if this node's user had written it.
/// - The rollback is `with_data`, and the last update has failed. The agent is then already back on
///   the previous version, so the only effect would be to replace its data with older data.
async fn previous_version(control: &Control, name: &Name, with_data: bool) -> ApiResult<u32> {
    let versions = history(control, GetAgentHistory { name: name.clone() }).await?;
    let Some((latest, previous)) = SpecVersionView::latest_and_previous(&versions) else {
        return Err(needs("a rollback", "an earlier version of the agent"));
    };

    if with_data && matches!(latest.state, SpecVersionState::Failed { .. }) {
        let needed = "the number of the version, because the last update has failed and is undone; \
                      `covey history` lists the numbers";
        return Err(needs("a rollback with data", needed));
    }

    let is_from_third_node =
        previous.author != latest.author && previous.author != control.node.id();
    if is_from_third_node {
        let needed =
            "the number of the version, because the previous one comes from a third computer";
        return Err(needs("this rollback", needed));
    }

    Ok(previous.number)
}

/// Fetches the images of the version `number` while the current version still runs, so that a
/// rollback changes nothing if these images are no longer available.
async fn fetch_images(control: &Control, spec: &AgentSpec, number: u32) -> ApiResult<()> {
    let current = spec_in_effect(control, &spec.name).await?;
    let images_differ = current.runtime.images() != spec.runtime.images();
    let is_running = control
        .node
        .read(move |node| node.running_instance(&current).is_some())
        .await?;

    if images_differ && is_running {
        ask_about_images(control, &spec.name, ImageAction::Fetch(number)).await?;
    }
    Ok(())
}

/// Asks the node of an agent about its images.
pub(super) async fn ask_about_images(
    control: &Control,
    name: &Name,
    action: ImageAction,
) -> ApiResult<ServiceImages> {
    let requests = control.node.parts.messages.request_queue();
    let response = ask_host(requests, &control.node.parts.rpc, name, action).await;
    response.map_err(|reason| ErrorCode::Unavailable { reason }.into())
}

pub(super) async fn spec_in_effect(control: &Control, name: &Name) -> ApiResult<Arc<AgentSpec>> {
    let agent = name.clone();
    let spec = control.node.read(move |node| node.spec(&agent).cloned()).await?;
    spec.ok_or_else(|| ErrorCode::UnknownAgent { name: name.clone() }.into())
}

/// Returns an error of the form "`action` needs …", such as "a rollback needs an earlier version".
pub(super) fn needs(action: &'static str, needs: &'static str) -> ApiError {
    SpecError::Needs { field: action, needs }.into()
}
