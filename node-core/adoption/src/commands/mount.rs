//! Commands that choose the *class* of a mount, which decides whether Covey protects its files with
//! snapshots.

use covey_import::{ImportNotes, ImportPlan, ImportScope, ImportedAgent};
use covey_node::control::{ApiResult, Control, ErrorCode};
use covey_types::{
    Name,
    agent::{AgentSpec, MountClass},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::home::{check_accepted, managed_home};
use crate::apply;

/// Returns an import plan with a class assigned to each mount. Changes nothing in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ClassifyImport {
    pub plan: ImportPlan,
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
    apply::classify(control.node(), &mut plan).await?;
    Ok(plan)
}

pub(super) async fn set_class(control: &Control, request: SetMountClass) -> ApiResult<()> {
    if let Some(home) = managed_home(control, &request.name).await? {
        return control.request_on(home, &request).await;
    }

    let SetMountClass { name, source, class } = request;
    let wanted = name.clone();
    let Some(spec) = control.node().read(move |node| node.spec(&wanted).cloned()).await? else {
        return Err(ErrorCode::UnknownAgent { name }.into());
    };

    check_accepted(control, &name).await?;

    // Mount classes are assigned by imports, so import the stack's current specification again with
    // the new choice, and let the result replace the stack.
    let mut agent = ImportedAgent::new(name.to_string(), AgentSpec::clone(&spec));
    agent.mount_choices.insert(source, class);
    let plan = ImportPlan {
        agents: vec![agent],
        schedules: Vec::new(),
        scope: ImportScope::Listed,
        notes: ImportNotes::default(),
    };

    let replace = true;
    let names_to_remove: &[Name] = &[];
    let outcomes = Box::pin(apply::run(control, plan, replace, names_to_remove)).await?;

    match outcomes.into_iter().find_map(|outcome| outcome.error) {
        Some(reason) => Err(ErrorCode::BadArguments { reason }.into()),
        None => Ok(()),
    }
}
