//! Plans for pasted and edited compose texts.
//!
//! A stack's *text* (`StackSources`) is its compose files together with their variables. A *draft*
//! names a text to start from, and the user's changes to it. This module applies the changes, and
//! turns the result into a plan; it stores nothing.
//!
//! A stack can also be changed by commands that bypass its text. An edit normally preserves these
//! *outside changes*.

use std::{collections::BTreeMap, env, path::Path};

use covey_import::{
    ClusterContents, DiskAccess, ImportError, ImportPlan, ImportedAgent, StackFile, StackSources,
    StackVariable,
};
use covey_node::NodeHandle;
use covey_os::task::spawn_blocking;
use covey_types::{
    Name,
    agent::{MountClass, ProjectDocument},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{StackTextError, StoredStack, file};
use crate::apply::comparison;

/// Folder in the user's home directory in which each pasted stack gets a subfolder.
const PASTED_STACKS: &str = "covey-stacks";

/// A plan, or the user's mistake in the text. A mistake is an ordinary outcome that the editor
/// shows, so it is kept apart from `StackTextError`.
type PlanOrMistake = Result<ImportPlan, ImportError>;

/// Changes to a stack's compose text. Anything that the draft leaves out keeps its stored value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StackDraft {
    pub base: DraftBase,
    /// New texts of files. The first compose file of a pasted stack is `compose.yaml`.
    pub files: Option<Vec<StackFile>>,
    /// Variables to set or remove. An empty `file` stands for the stack's `.env`.
    pub variables: Option<Vec<StackVariable>>,
    /// Further profiles of services to include.
    pub profiles: Option<Vec<String>>,
    /// Classes that the user has chosen for mounts, by source.
    pub mounts: Option<BTreeMap<String, MountClass>>,
    /// `true` undoes the changes that were made outside the text; default `false`.
    pub reset: Option<bool>,
}

/// Text with which a draft begins.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case", tag = "kind")]
pub enum DraftBase {
    /// No text: the user is pasting a new one.
    #[default]
    Empty,
    /// Stored text, which must still have this revision.
    Stored { revision: String },
    /// Files that the stack came from, as they are on the disk.
    File,
    /// Like `Stored`, and also makes this computer the stack's home (the computer that its paths
    /// refer to), because the former home has left the cluster.
    NewHome { revision: String },
}

/// Text that a draft changes.
struct BaseText {
    text: StackSources,
    /// The file that the text came from, and where the text is stored.
    metadata: ProjectDocument,
    /// Whether the folder of the stack is on this computer, and may be read.
    disk: DiskAccess,
}

/// Returns the plan for a draft of the stack `name`, or the mistake in its text.
pub(crate) async fn plan(
    node: &NodeHandle,
    name: &Name,
    draft: StackDraft,
) -> Result<PlanOrMistake, StackTextError> {
    let BaseText { mut text, mut metadata, disk } = load_base(node, name, &draft.base).await?;
    let unedited = text.files_to_write();
    let stored = match draft.base {
        DraftBase::Stored { .. } | DraftBase::NewHome { .. } => text.stack(),
        DraftBase::Empty | DraftBase::File => None,
    };
    let stored_choices = stored.map(|stack| stack.mount_choices).unwrap_or_default();

    edit(&mut text, &draft);
    if metadata.file.is_some() && text.files_to_write() != unedited {
        metadata.is_edited = true;
    }

    let mut plan = match plan_text(node, text, disk, &draft.base).await? {
        Ok(plan) => plan,
        Err(error) => return Ok(Err(error)),
    };

    comparison::keep_secrets(node, &mut plan).await?;
    let mut contents = comparison::read_for(node, &plan).await?;
    if draft.base == DraftBase::Empty || draft.reset == Some(true) {
        // Discard the outside changes. They are found by comparing the stack with its stored text,
        // so hiding that text leaves none to preserve.
        contents.texts.clear();
    }

    let Some(stack) = plan.agents.iter_mut().find(|agent| agent.sources.is_some()) else {
        return Ok(Err("the text has no service to run".to_owned().into()));
    };
    if let Some(mistake) = find_mistake(name, stack, &contents, disk) {
        return Ok(Err(mistake.into()));
    }

    stack.spec.set_document(Some(metadata));

    // Someone else may have written the stored text, so its choice of `data` for a mount does not
    // count as consent on this computer.
    stack.mount_choices.retain(|source, class| {
        let was_data = stored_choices.get(source) == Some(&MountClass::Data);
        !(*class == MountClass::Data && was_data)
    });
    stack.mount_choices.extend(draft.mounts.unwrap_or_default());

    // Applying the plan gives the stack access to all its mounts, but the user has seen only those
    // in the text. So refuse a bind mount that comes in with the outside changes.
    let mounts_in_text = bind_mounts(stack);
    contents.keep_outside_changes(stack);
    if let Some(mount) = bind_mounts(stack)
        .iter()
        .find(|mount| !mounts_in_text.contains(mount))
    {
        let message = format!(
            "the mount {mount} was added to {name} outside its text; add it to the text to keep \
             it, or roll the stack back"
        );
        return Ok(Err(message.into()));
    }

    if matches!(draft.base, DraftBase::NewHome { .. }) {
        become_home(node, stack, &contents).await?;
    }

    Ok(Ok(plan))
}

/// Returns the reason why a valid text cannot become the text of the stack `name`, if any.
fn find_mistake(
    name: &Name,
    stack: &ImportedAgent,
    contents: &ClusterContents,
    disk: DiskAccess,
) -> Option<String> {
    if stack.spec.name != *name {
        return Some(format!(
            "the stack is called {name}, but its text calls it {}; change or remove `name`",
            stack.spec.name
        ));
    }

    if disk == DiskAccess::None
        && let Some(path) = new_mount_in_stack_folder(stack, contents)
    {
        return Some(format!(
            "only the computer with the folder of {name} can create and protect {path}; add this \
             mount there, or use a named volume"
        ));
    }

    None
}

/// Makes this computer the home of a planned stack, and its preferred computer.
async fn become_home(
    node: &NodeHandle,
    stack: &mut ImportedAgent,
    contents: &ClusterContents,
) -> Result<(), StackTextError> {
    let name = stack.spec.name.clone();
    let home = contents.agent(&name).and_then(|old| old.spec.compose_project()?.home);
    let views = node.view_now().await?;
    if let Some(member) = views
        .nodes
        .iter()
        .find(|member| Some(member.id) == home && !member.this)
    {
        return Err(StackTextError::HomeIsMember { name, computer: member.name.clone() });
    }

    stack.spec.set_home(node.id());
    stack.on = Some(views.status.name.clone());
    Ok(())
}

/// Returns the bind mounts of all services, as `SOURCE:TARGET[:OPTIONS]`.
fn bind_mounts(stack: &ImportedAgent) -> Vec<String> {
    let Some(project) = stack.spec.compose_project() else {
        return Vec::new();
    };
    project
        .services
        .values()
        .flat_map(|service| &service.volumes)
        .filter(|volume| volume.starts_with('/'))
        .cloned()
        .collect()
}

/// Finds a mount that the plan adds inside the stack's folder, such as `./cache`, and that no
/// existing mount contains.
fn new_mount_in_stack_folder<'a>(
    stack: &'a ImportedAgent,
    contents: &ClusterContents,
) -> Option<&'a str> {
    let folder = &stack.sources.as_ref()?.folder;
    let known = contents
        .agent(&stack.spec.name)?
        .spec
        .compose_project()?
        .mount_sources();
    let planned = stack.spec.compose_project()?.mount_sources();

    planned.into_iter().find(|source| {
        let path = Path::new(source);
        path.starts_with(folder) && !known.iter().any(|outer| path.starts_with(outer))
    })
}

/// Loads the text that a draft changes.
async fn load_base(
    node: &NodeHandle,
    name: &Name,
    base: &DraftBase,
) -> Result<BaseText, StackTextError> {
    let stored = StoredStack::read(node, name, None).await;

    match base {
        DraftBase::Empty => {
            let home = env::home_dir().ok_or(StackTextError::NoHome)?;
            let folder = home.join(PASTED_STACKS).join(name.as_str());

            // A text that is pasted over an existing stack keeps the values of its variables.
            let mut environment = stored.map(|stored| stored.sources.values()).unwrap_or_default();
            environment.remove("PWD");
            environment.insert("HOME".to_owned(), home.display().to_string());

            let file = folder.join("compose.yaml");
            let text = StackSources { file, folder, environment, ..StackSources::default() };
            Ok(BaseText { text, metadata: ProjectDocument::default(), disk: DiskAccess::Read })
        }
        DraftBase::Stored { revision } | DraftBase::NewHome { revision } => {
            let stored = stored?;
            if stored.document.revision() != Some(revision.as_str()) {
                return Err(StackTextError::Outdated(name.clone()));
            }

            let is_local = stored.is_local(node).await?;
            let disk = if is_local { DiskAccess::Read } else { DiskAccess::None };
            Ok(BaseText { text: stored.sources, metadata: stored.document, disk })
        }
        DraftBase::File => {
            let stored = stored?;
            let text = stored.on_disk(node).await?;
            let metadata = ProjectDocument { is_edited: false, ..stored.document };
            Ok(BaseText { text, metadata, disk: DiskAccess::Read })
        }
    }
}

/// Applies the changes of a draft to a text.
fn edit(text: &mut StackSources, draft: &StackDraft) {
    for file in draft.files.iter().flatten() {
        text.set_file(Path::new(&file.name), file.text.clone());
    }
    for StackVariable { file, name, value } in draft.variables.iter().flatten() {
        let file = if file.is_empty() { text.dot_env() } else { file.into() };
        text.set_variable(&file, name, value.as_deref());
    }

    text.profiles.extend(draft.profiles.iter().flatten().cloned());

    // A pasted `.env` must win over the values kept from the existing stack. So take those values
    // out, and put back only the ones for variables that are still unset.
    if draft.base == DraftBase::Empty {
        let stored_values = std::mem::take(&mut text.environment);
        text.add_defaults(stored_values);
    }
}

/// Parses a text into a plan.
async fn plan_text(
    node: &NodeHandle,
    text: StackSources,
    disk: DiskAccess,
    base: &DraftBase,
) -> Result<PlanOrMistake, StackTextError> {
    let mut options = text.options(disk);
    loop {
        let compose_file = text.file.clone();
        let attempt = options.clone();
        let planned =
            spawn_blocking(move || covey_import::plan_file(&compose_file, &attempt)).await?;
        let mut error = match planned {
            Ok(plan) => return Ok(Ok(plan)),
            Err(error) => error,
        };

        // A compose file may refer to another file that the node's user has no permission to read.
        // Read that file through the container engine, and try again.
        if let Some(path) = &error.unreadable
            && *base == DraftBase::File
            && !options.files.contains_key(path)
        {
            options.files.insert(path.clone(), file::read(node, path).await?);
            continue;
        }

        // Show paths relative to the stack's folder. Joining "" appends the trailing slash.
        let folder_prefix = text.folder.join("").display().to_string();
        error.message = error.message.replace(&folder_prefix, "");
        error.unreadable = error.unreadable.map(|path| text.label(&path).into());
        return Ok(Err(error));
    }
}
