//! Commands that move stacks between Docker Compose and Covey.
//!
//! A stack is an agent that consists of containers. Covey *adopts* a Compose project by taking it
//! over as a stack, and *releases* a stack by handing it back. This module finds the projects and
//! releases stacks; an adoption is started by the commands in `import`.

use covey_node::{
    control::{ApiResult, Control, ErrorCode},
    requests_with,
};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    apply::{
        PlanError,
        stacks::{self, ReleasePlan},
    },
    stacks::{Stacks, found::FoundStacksQuery},
};

pub use crate::{
    apply::stacks::ReleasePreview,
    stacks::{StackProgress, StackStep, found::FoundStack},
};

requests_with! {
    {}
    /// Lists the Compose projects on the reachable computers.
    ListFoundStacks
    /// Reads the progress of the adoptions and releases on this computer.
    GetStackProgress
}

requests_with! {
    { pub name: Name }
    /// Shows what releasing a stack would do, and changes nothing.
    PreviewRelease
    /// Cancels the initial copy of a stack's data, and the adoption or update that it is part of.
    CancelStackCopy
}

/// Stops a stack and hands it back to Compose. Continues even if the client disconnects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReleaseStack {
    pub name: Name,
    /// `true` writes the compose text and variables that the stack last ran with back to their
    /// files.
    pub write_files: bool,
}

/// Compose projects that Covey does not run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FoundStacks {
    /// Projects by computer and name, those of this computer first.
    pub stacks: Vec<FoundStack>,
    /// Reason why the container engine of this computer could not be read.
    pub error: Option<String>,
}

/// Outcome of a release.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ReleaseOutcome {
    /// Description of the failure and of the state of the stack; `None` after a success.
    pub error: Option<String>,
}

pub(super) async fn list(control: &Control, _: ListFoundStacks) -> ApiResult<FoundStacks> {
    let me = control.node().id();
    let rpc = control.node().rpc();
    let nodes = [vec![me], rpc.peers()].concat();

    let mut found = FoundStacks::default();
    for (node, response) in rpc.query_all(&nodes, &FoundStacksQuery).await {
        let result =
            response.unwrap_or_else(|| Err("the container engine does not answer".to_owned()));
        match result {
            // Ignore any project that a node reports on behalf of another node.
            Ok(stacks) => {
                found
                    .stacks
                    .extend(stacks.into_iter().filter(|stack| stack.node == node));
            }
            Err(error) if node == me => found.error = Some(error),
            // The reply has room only for this computer's error.
            Err(_) => {}
        }
    }

    Ok(found)
}

pub(super) async fn progress(
    control: &Control,
    _: GetStackProgress,
) -> ApiResult<Vec<StackProgress>> {
    Ok(control.state::<Stacks>()?.progress())
}

pub(super) async fn cancel(control: &Control, request: CancelStackCopy) -> ApiResult<()> {
    if control.state::<Stacks>()?.cancel_copy(&request.name) {
        return Ok(());
    }

    let reason = format!("this computer is not copying the data of {}", request.name);
    Err(ErrorCode::BadArguments { reason }.into())
}

pub(super) async fn preview_release(
    control: &Control,
    request: PreviewRelease,
) -> ApiResult<ReleasePreview> {
    Ok(Box::pin(ReleasePlan::new(control.node(), &request.name))
        .await?
        .preview)
}

pub(super) async fn release(control: &Control, request: ReleaseStack) -> ApiResult<ReleaseOutcome> {
    let mut plan = Box::pin(ReleasePlan::new(control.node(), &request.name)).await?;
    if !request.write_files {
        plan.files.clear();
    }

    // `run` finishes the work even if the client disconnects, so the work can't borrow from this
    // request.
    let work = Box::pin(carry_out_release(control.clone(), plan));
    let outcome = control
        .data_operations()
        .run(control.node(), [request.name], work)
        .await?;
    Ok(outcome)
}

/// Releases a stack. A failure is part of the outcome, because it also describes the state in which
/// the stack was left. The `Result` is only there because `DataOperations::run` requires one.
async fn carry_out_release(
    control: Control,
    plan: ReleasePlan,
) -> Result<ReleaseOutcome, PlanError> {
    let error = stacks::release(&control, &plan).await.err();
    Ok(ReleaseOutcome { error })
}
