//! Commands that read, compare and edit the compose text of a stack.
//!
//! Covey keeps a copy of the compose files and variables from which each version of a stack was
//! made. This copy is the stack's *compose text*; it can differ from the original files on disk.
//!
//! A *draft* is a compose text that a person has pasted or edited. It is planned and applied like
//! any other import. No command returns the value of a secret variable.

use covey_import::{FileDiff, StackFile, StackVariable};
use covey_node::control::{ApiError, ApiResult, Control, ErrorCode};
use covey_types::{Name, NodeId, agent::difference::FieldChange};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ImportOutcome, ImportPreview, StartImport,
    home::{check_accepted, managed_home},
    import,
};
use crate::apply::stack_text::{self, StackTextError, StoredStack};
pub use crate::apply::stack_text::{DraftBase, StackDraft};

/// Reads the compose text of a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetStackText {
    pub name: Name,
    /// Number of a version in the stack's history; default: the version in effect.
    pub version: Option<u32>,
}

/// Compose text of a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct StackText {
    /// Id of this text. An edit sends it back, to show which text it is based on.
    pub revision: String,
    /// Compose files, in the order in which they were given.
    pub files: Vec<StackFile>,
    pub variables: Vec<StackVariable>,
    /// Path of the file that the text came from; `None` if it was pasted.
    pub file: Option<String>,
    /// Folder against which relative paths are resolved.
    pub folder: String,
    /// Node that has `file` and `folder`.
    pub node: Option<NodeId>,
    /// Changes that other commands made to the version in effect, and that the text does not show.
    pub outside_changes: Vec<FieldChange>,
}

/// Compares the compose texts of two kept versions of a stack.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct CompareStackVersions {
    pub name: Name,
    pub from: u32,
    /// Version to compare with; default: the version in effect.
    pub to: Option<u32>,
}

/// Compares a stack's original files with its compose text. They must be on this computer, or on one
/// that the caller manages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CompareStackFile {
    pub name: Name,
}

/// Overwrites the files that a stack came from with its compose text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SaveStackFile {
    pub name: Name,
    /// Differences that the user has agreed to overwrite, from `stack.compare_file`.
    pub seen: Vec<FileDiff>,
}

/// Plans a pasted or edited stack, and changes nothing. The plan of an edit lists only the mounts,
/// access and notes that are new.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct PlanStack {
    pub name: Name,
    pub draft: StackDraft,
}

/// Starts or updates a stack from a draft. Continues even if the client disconnects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ApplyStack {
    pub name: Name,
    pub draft: StackDraft,
    /// Lets a pasted text replace an agent of the same name; default `false`.
    pub replace: Option<bool>,
    /// Agents and schedules to remove, among those that the text no longer has; default: none.
    pub remove: Option<Vec<Name>>,
}

pub(super) async fn text(control: &Control, request: GetStackText) -> ApiResult<StackText> {
    // `sources` is the compose text itself, and `document` records its revision and its origin.
    let StoredStack { spec, document, sources } =
        StoredStack::read(control.node(), &request.name, request.version).await?;
    let outside_changes = match request.version {
        None => stack_text::outside_changes(control.node(), &spec).await?,
        Some(_) => Vec::new(),
    };

    Ok(StackText {
        revision: document.revision().unwrap_or_default().to_owned(),
        files: sources.compose_files(),
        variables: sources.variables(&spec),
        file: document.file,
        folder: sources.folder.display().to_string(),
        node: document.node,
        outside_changes,
    })
}

pub(super) async fn compare_versions(
    control: &Control,
    request: CompareStackVersions,
) -> ApiResult<Vec<FileDiff>> {
    let old = StoredStack::read(control.node(), &request.name, Some(request.from)).await?;
    let new = StoredStack::read(control.node(), &request.name, request.to).await?;
    Ok(old.sources.diff(&new.sources, &[&old.spec, &new.spec]))
}

pub(super) async fn compare_file(
    control: &Control,
    request: CompareStackFile,
) -> ApiResult<Vec<FileDiff>> {
    if let Some(home) = managed_home(control, &request.name).await? {
        return control.request_on(home, &request).await;
    }

    Ok(Box::pin(stack_text::compare_file(control.node(), &request.name)).await?)
}

pub(super) async fn save_file(control: &Control, request: SaveStackFile) -> ApiResult<()> {
    if let Some(home) = managed_home(control, &request.name).await? {
        return control.request_on(home, &request).await;
    }

    check_accepted(control, &request.name).await?;
    Ok(Box::pin(stack_text::save_file(control.node(), &request.name, &request.seen)).await?)
}

pub(super) async fn plan(control: &Control, request: PlanStack) -> ApiResult<ImportPreview> {
    if let Some(home) = home_of_edit(control, &request.name, &request.draft).await? {
        return control.request_on(home, &request).await;
    }

    let PlanStack { name, draft } = request;
    let is_edit = draft.base != DraftBase::Empty;
    let plan = Box::pin(stack_text::plan(control.node(), &name, draft)).await?;
    let mut preview = Box::pin(import::preview(control, plan)).await?;

    preview.plan = preview.plan.map(|plan| plan.without_secrets());
    if is_edit && let Some(plan) = &mut preview.plan {
        // For an edit, show only what the version in effect doesn't have already.
        let version_in_effect = None;
        let stored = StoredStack::read(control.node(), &name, version_in_effect).await?;
        plan.omit_known(&stored.spec, &stored.sources);
    }

    Ok(preview)
}

pub(super) async fn apply(control: &Control, request: ApplyStack) -> ApiResult<Vec<ImportOutcome>> {
    if let Some(home) = home_of_edit(control, &request.name, &request.draft).await? {
        return control.request_on(home, &request).await;
    }

    let ApplyStack { name, draft, replace, remove } = request;
    let is_pasted = draft.base == DraftBase::Empty;
    let is_edit = is_edit(&draft);
    let plan = Box::pin(stack_text::plan(control.node(), &name, draft))
        .await?
        .map_err(|error| ErrorCode::BadSpec { reason: error.message })?;
    if is_edit {
        // The stack may have been replaced while the plan was made.
        check_accepted(control, &name).await?;
    }

    // A pasted text may have no project folder yet. Create it now, because otherwise the container
    // engine would create it for a bind mount, and it would then belong to root.
    if is_pasted && let Some(sources) = plan.agents.iter().find_map(|agent| agent.sources.as_ref())
    {
        let path = sources.folder.clone();
        if let Err(error) = tokio::fs::create_dir_all(&path).await {
            return Err(StackTextError::File { path, error }.into());
        }
    }

    Box::pin(import::start(control, StartImport { plan, replace, remove })).await
}

/// Returns the managed home of the stack that `draft` edits. A pasted text and a change of the home
/// are meant for the computer that they were sent to.
async fn home_of_edit(
    control: &Control,
    name: &Name,
    draft: &StackDraft,
) -> ApiResult<Option<NodeId>> {
    if !is_edit(draft) {
        return Ok(None);
    }

    check_accepted(control, name).await?;
    managed_home(control, name).await
}

/// Returns `true` for a draft that changes a stack where it is.
fn is_edit(draft: &StackDraft) -> bool {
    matches!(draft.base, DraftBase::Stored { .. } | DraftBase::File)
}

impl From<StackTextError> for ApiError {
    fn from(error: StackTextError) -> Self {
        let reason = error.to_string();
        let next = match error {
            StackTextError::Plan(error) => return error.into(),
            StackTextError::NoText(_) => "Check the name and the version.",
            StackTextError::Unreadable(_) => "Use another computer, or add its compose file again.",
            StackTextError::Outdated(_) => "Open it again, and repeat your change.",
            StackTextError::NoFile(_) => {
                "If it has a file, use the computer with that file. An admin can do it from any \
                 computer once you have run `covey node manage on` there."
            }
            StackTextError::HomeIsMember { .. } => "To replace it, retire or remove it first.",
            StackTextError::NoHome => "Save the text as a file, and add that file.",
            StackTextError::File { .. } => "Check its folder and its disk, and try again.",
            StackTextError::Secret(_) | StackTextError::Entropy(_) | StackTextError::Task(_) => {
                return ErrorCode::Unavailable { reason }.into();
            }
        };

        let why = format!("Covey cannot do that: {reason}.").into();
        Self { why, next: next.into(), ..ErrorCode::BadArguments { reason }.into() }
    }
}
