//! Commands for the mounts of stacks: their classes and their protection.
//!
//! A *stack* is an agent that consists of containers, and its mounts are their volumes and bound
//! folders. The *class* of a mount decides whether Covey protects its files with snapshots.

use covey_import::{ImportNotes, ImportPlan, ImportScope, ImportedAgent};
use covey_types::{
    Name,
    agent::{AgentSpec, MountClass, Runtime},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode};
pub use crate::operations::data::protection::MountView;
use crate::operations::{apply, data::protection};

/// Returns an import plan with a class assigned to each mount. Changes nothing in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ClassifyImport {
    pub plan: ImportPlan,
}

/// Lists the mounts of a stack with their protection; none for other agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListMounts {
    pub name: Name,
}

/// Changes the class of a mount, as an update of its stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetMountClass {
    pub name: Name,
    /// Name of a volume, or absolute path.
    pub source: String,
    pub class: MountClass,
}

pub(super) async fn classify(control: &Control, request: ClassifyImport) -> ApiResult<ImportPlan> {
    let mut plan = request.plan;
    apply::classify(&control.node, &mut plan).await?;
    Ok(plan)
}

pub(super) async fn list(control: &Control, request: ListMounts) -> ApiResult<Vec<MountView>> {
    let spec = spec_of(control, request.name.clone()).await?;
    let Runtime::Project(project) = &spec.runtime else {
        return Ok(Vec::new());
    };

    Ok(protection::mounts(&control.node, &request.name, project).await?)
}

pub(super) async fn set_class(control: &Control, request: SetMountClass) -> ApiResult<()> {
    let SetMountClass { name, source, class } = request;

    // Mount classes are assigned by imports, so import the stack's current specification again with
    // the new choice, and let the result replace the stack.
    let mut agent = ImportedAgent::new(name.to_string(), spec_of(control, name).await?);
    agent.mount_choices.insert(source, class);
    let plan = ImportPlan {
        agents: vec![agent],
        schedules: Vec::new(),
        scope: ImportScope::Listed,
        notes: ImportNotes::default(),
    };

    let commands = Box::new(control.clone());
    let replace = true;
    let names_to_remove: &[Name] = &[];
    let outcomes =
        Box::pin(apply::run(commands, &control.data, plan, replace, names_to_remove)).await?;

    match outcomes.into_iter().find_map(|outcome| outcome.error) {
        Some(reason) => Err(ErrorCode::BadArguments { reason }.into()),
        None => Ok(()),
    }
}

async fn spec_of(control: &Control, name: Name) -> ApiResult<AgentSpec> {
    let agent = name.clone();
    let spec = control
        .node
        .read(move |node| node.spec(&agent).map(|spec| AgentSpec::clone(spec)))
        .await?;
    spec.ok_or_else(|| ErrorCode::UnknownAgent { name }.into())
}
