//! Commands that import compose files, Procfiles and the MCP configurations of assistants.
//!
//! An import has three stages. The file is translated to a *plan* of agents and schedules, the plan
//! is compared with the cluster, and the steps that this comparison lists are taken. Only the last
//! stage changes anything. `export` goes the other way, and writes the cluster as a compose file.

use std::{collections::BTreeMap, env, fs, io, path::Path};

use covey_import::{
    ClusterFile, FileFormat, ImportComparison, ImportError, ImportOptions, ImportPlan,
};
use covey_node::{
    control::{ApiError, ApiResult, Control, ErrorCode},
    operations::{contents, data::paths::local_folder},
    requests_with,
};
use covey_os::task::spawn_blocking;
use covey_types::{Name, agent::MountClass};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::apply::{self, comparison};

pub use crate::apply::ImportOutcome;

/// Maximum size in bytes of a file whose kind is recognized. Imports have the same limit.
const MAX_FILE_LEN: u64 = 2 << 20;
/// Maximum number of entries listed for a folder. A project's top folder has a few dozen.
const MAX_NAMES: usize = 1_000;

/// Finds out what kind of file or folder a path refers to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct IdentifyFile {
    /// Path on this computer; with `text`, the name of the file.
    pub path: String,
    /// Contents of the file, if the client sends them instead of a path to read.
    pub text: Option<String>,
}

/// Kind of a file or folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FileIdentity {
    /// `None` for a folder, and for any file that describes no agents and no workflow.
    pub format: Option<FileFormat>,
    /// Sorted names of a folder's entries; `None` for a file.
    pub names: Option<Vec<String>>,
    /// `true` if the file mentions the variable `PORT`, which suggests the source of a web service.
    pub uses_port: bool,
}

/// Plans the import of a file, and starts nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PlanImport {
    /// Path on this computer; with `text`, the name of the file.
    pub path: String,
    /// Contents of the file, if the client sends them instead of a path to read.
    pub text: Option<String>,
    /// Existing Compose project to take over. If `path` is empty, the compose file is found through
    /// the labels of the project's containers.
    pub stack: Option<String>,
    /// Contents of the files that this computer cannot read, by absolute path.
    pub files: Option<BTreeMap<String, String>>,
    /// Values for the references in the file. Of the node's environment, only `HOME` is used.
    pub variables: Option<BTreeMap<String, String>>,
    /// Prefix for the name of each agent.
    pub prefix: Option<Name>,
    /// Profiles of services to include.
    pub profiles: Option<Vec<String>>,
    /// Class chosen for each mount, keyed by the mount's source.
    pub mounts: Option<BTreeMap<String, MountClass>>,
}

/// Plan of a file, or the reason why the file has no plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportPreview {
    pub plan: Option<ImportPlan>,
    /// Comparison of the plan with the cluster.
    pub comparison: Option<ImportComparison>,
    pub error: Option<ImportError>,
}

/// Compares a plan with the cluster, and changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CompareImport {
    pub plan: ImportPlan,
}

/// Applies a plan: compares it with the cluster, and makes the resulting changes in order. Stops at
/// the first failure, but continues if the client disconnects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartImport {
    pub plan: ImportPlan,
    /// Replaces agents of the same names that do not belong to the file; default `false`.
    pub replace: Option<bool>,
    /// Agents and schedules to remove, among those that are no longer in the file; default: none.
    pub remove: Option<Vec<Name>>,
}

requests_with! {
    {}
    /// Describes all agents and schedules as a compose file.
    ExportCluster
}

pub(super) async fn identify(_: &Control, request: IdentifyFile) -> ApiResult<FileIdentity> {
    let IdentifyFile { path, text } = request;
    if let Some(text) = text {
        return Ok(identify_text(Path::new(&path), &text));
    }

    let path = local_folder(&path)?;
    blocking(move || identify_path(&path).map_err(|error| path_error(&path, &error))).await
}

fn identify_path(path: &Path) -> io::Result<FileIdentity> {
    if fs::metadata(path)?.is_dir() {
        let mut names: Vec<String> = fs::read_dir(path)?
            .flatten()
            .take(MAX_NAMES)
            .filter_map(|entry| entry.file_name().into_string().ok())
            .collect();
        names.sort_unstable();
        return Ok(FileIdentity { format: None, names: Some(names), uses_port: false });
    }

    // A large or binary file is not an error: it counts as a file of no known format.
    let text = check_small_regular_file(path)
        .and_then(|()| fs::read_to_string(path))
        .unwrap_or_default();
    Ok(identify_text(path, &text))
}

fn identify_text(name: &Path, text: &str) -> FileIdentity {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let uses_port = words.any(|word| word == "PORT");
    FileIdentity { format: FileFormat::of(name, text), names: None, uses_port }
}

pub(super) async fn plan(control: &Control, request: PlanImport) -> ApiResult<ImportPreview> {
    let PlanImport { path, text, stack, files, variables, prefix, profiles, mounts } = request;
    let files = files
        .unwrap_or_default()
        .into_iter()
        .map(|(path, text)| (path.into(), Some(text)))
        .collect();
    let mut options = ImportOptions {
        environment: variables.unwrap_or_default(),
        prefix,
        profiles: profiles.unwrap_or_default(),
        name: stack,
        files,
        ..ImportOptions::default()
    };

    let mut plan = if let Some(text) = text {
        // Of the node's environment only `HOME` is visible, and the request may override it.
        if let Some(home) = env::home_dir() {
            options
                .environment
                .entry("HOME".to_owned())
                .or_insert_with(|| home.display().to_string());
        }

        blocking(move || Ok(covey_import::plan_text(Path::new(&path), text, &options))).await?
    } else {
        // When a Compose project is taken over without a path, its compose file is found through
        // the labels of its containers.
        let find_file_by_labels = path.is_empty() && options.name.is_some();
        let file = if find_file_by_labels {
            None
        } else {
            Some(local_folder(&path)?)
        };
        Box::pin(apply::stacks::plan_file(control.node(), file, options)).await
    };

    if let Ok(plan) = &mut plan {
        plan.choose_mounts(mounts.unwrap_or_default());
    }
    preview(control, plan).await
}

/// Compares a plan with the cluster, or reports why there is no plan.
pub(super) async fn preview(
    control: &Control,
    plan: Result<ImportPlan, ImportError>,
) -> ApiResult<ImportPreview> {
    let mut plan = match plan {
        Ok(plan) => plan,
        Err(mut error) => {
            error.message = control.addressed_to_caller(error.message).await;
            return Ok(ImportPreview { plan: None, comparison: None, error: Some(error) });
        }
    };

    // Complete the plan by giving each mount of a stack its class.
    apply::classify(control.node(), &mut plan).await?;
    let (_, mut comparison) = comparison::compare(control.node(), &plan).await?;

    plan.notes = control.addressed_to_caller(plan.notes).await;
    comparison.obstacles = control.addressed_to_caller(comparison.obstacles).await;
    Ok(ImportPreview { plan: Some(plan), comparison: Some(comparison), error: None })
}

pub(super) async fn compare(
    control: &Control,
    request: CompareImport,
) -> ApiResult<ImportComparison> {
    let (_, comparison) = comparison::compare(control.node(), &request.plan).await?;
    Ok(comparison)
}

pub(super) async fn export(control: &Control, _: ExportCluster) -> ApiResult<ClusterFile> {
    control.node().primitives().wait_for_group().await?;
    let contents = contents::read_all(control.node()).await?;
    blocking(move || Ok(contents.export())).await
}

/// Checks that `path` is a small regular file: reading a pipe or a device might never end.
fn check_small_regular_file(path: &Path) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    if metadata.is_file() && metadata.len() <= MAX_FILE_LEN {
        Ok(())
    } else {
        Err(io::Error::other("expected a file of at most 2 MiB"))
    }
}

pub(super) async fn start(
    control: &Control,
    request: StartImport,
) -> ApiResult<Vec<ImportOutcome>> {
    let StartImport { plan, replace, remove } = request;
    let replace = replace.unwrap_or(false);
    let remove = remove.unwrap_or_default();

    let outcomes = apply::run(control, plan, replace, &remove).await?;
    Ok(control.addressed_to_caller(outcomes).await)
}

/// Runs `work` on a thread that may block.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> ApiResult<T> + Send + 'static,
) -> ApiResult<T> {
    match spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) => Err(ErrorCode::Unavailable { reason: error.to_string() }.into()),
    }
}

fn path_error(path: &Path, error: &io::Error) -> ApiError {
    ErrorCode::BadArguments { reason: format!("{}: {error}", path.display()) }.into()
}
