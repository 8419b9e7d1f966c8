//! Commands that import compose files, Procfiles and the MCP servers of assistants.

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_core::node::{AgentHealth, AgentView};
use covey_import::{
    FileFormat, ImportError, ImportOptions, ImportPlan, ImportedAgent, ImportedSecret,
};
use covey_types::{Name, agent::AgentPhase};
use serde::{Deserialize, Serialize};
use tokio::{
    task::spawn_blocking,
    time::{Instant, sleep},
};
use ts_rs::TS;

use super::{
    ApiError, ApiResult, Control, ErrorCode, SetSecret, StartAgent, agent, data::local_folder,
    secret,
};

/// Maximum size of a file to import, in bytes; large compose files have 50 kB.
const MAX_FILE_LEN: u64 = 1 << 20;
/// Maximum number of listed names of a folder; the top of a project has a few dozen.
const MAX_NAMES: usize = 1_000;
/// Interval between two checks of a starting agent; short beside the start of a container.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Recognizes a file or a folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct IdentifyFile {
    /// Path on this computer; with `text`, the name of the file.
    pub path: String,
    /// Contents of a file whose folder is unknown.
    pub text: Option<String>,
}

/// Kind of a file or folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FileIdentity {
    /// `None` for a folder, and for any file that describes no agents and no workflow.
    pub format: Option<FileFormat>,
    /// Sorted names in a folder; `None` for a file.
    pub names: Option<Vec<String>>,
    /// `true` for a text that mentions the variable `PORT`, as the source of a web service does.
    pub uses_port: bool,
}

/// Plans the import of a file, and starts nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PlanImport {
    /// Path on this computer; with `text`, the name of the file.
    pub path: String,
    /// Contents of a file whose folder is unknown.
    pub text: Option<String>,
    /// Values for the references in the file. Of the node's environment, only `HOME` is used.
    pub variables: Option<BTreeMap<String, String>>,
    /// Beginning of the name of each agent.
    pub prefix: Option<Name>,
    /// Profiles of services to include.
    pub profiles: Option<Vec<String>>,
    /// Names of the variables that do not become secrets.
    pub plain: Option<Vec<String>>,
}

/// Plan of a file, or the reason why the file has no plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportPreview {
    pub plan: Option<ImportPlan>,
    pub error: Option<ImportError>,
}

/// Sets the secrets of a plan, and starts its agents in order, also if the client disconnects. Stops
/// at the first failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartImport {
    pub agents: Vec<ImportedAgent>,
    /// Folders of this computer to create first.
    pub folders: Option<Vec<String>>,
    /// Replaces agents of the same names; default `false`.
    pub replace: Option<bool>,
}

/// Outcome of the start of one agent. The agents after a failure have no outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImportOutcome {
    pub name: Name,
    /// Cause of the failure; `None` if the agent runs or has done its work.
    pub error: Option<String>,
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
        let entries = fs::read_dir(path)?.flatten().take(MAX_NAMES);
        let mut names: Vec<String> =
            entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort_unstable();
        return Ok(FileIdentity { format: None, names: Some(names), uses_port: false });
    }
    // A large or binary file is a file like any other for a program.
    let text = check_file(path).and_then(|()| fs::read_to_string(path)).unwrap_or_default();
    Ok(identify_text(path, &text))
}

fn identify_text(name: &Path, text: &str) -> FileIdentity {
    let mut words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    let uses_port = words.any(|word| word == "PORT");
    FileIdentity { format: FileFormat::of(name, text), names: None, uses_port }
}

pub(super) async fn plan(_: &Control, request: PlanImport) -> ApiResult<ImportPreview> {
    let PlanImport { path, text, variables, prefix, profiles, plain } = request;
    let home = env::home_dir().map(|home| ("HOME".to_owned(), home.display().to_string()));
    let environment = home.into_iter().chain(variables.unwrap_or_default()).collect();
    let [profiles, plain] = [profiles, plain].map(Option::unwrap_or_default);
    let options = ImportOptions { environment, prefix, profiles, plain };
    blocking(move || {
        let result = match text {
            Some(text) => covey_import::plan_text(Path::new(&path), text, &options),
            None => {
                let path = local_folder(&path)?;
                check_file(&path).map_err(|error| path_error(&path, &error))?;
                covey_import::plan_file(&path, &options)
            }
        };
        Ok(match result {
            Ok(plan) => ImportPreview { plan: Some(plan), error: None },
            Err(error) => ImportPreview { plan: None, error: Some(error) },
        })
    })
    .await
}

/// Checks that `path` is a small regular file: reading a pipe or a device might never end.
fn check_file(path: &Path) -> io::Result<()> {
    let metadata = fs::metadata(path)?;
    if metadata.is_file() && metadata.len() <= MAX_FILE_LEN {
        Ok(())
    } else {
        Err(io::Error::other("expected a file of at most 1 MiB"))
    }
}

pub(super) async fn start(
    control: &Control,
    request: StartImport,
) -> ApiResult<Vec<ImportOutcome>> {
    let StartImport { agents, folders, replace } = request;
    let replace = replace.unwrap_or(false);
    for imported in &agents {
        check(control, imported, replace).await?;
    }
    let folders = folders.unwrap_or_default();
    let folders: Vec<PathBuf> =
        folders.iter().map(|folder| local_folder(folder)).collect::<Result<_, _>>()?;
    blocking(move || {
        folders
            .iter()
            .try_for_each(|path| fs::create_dir_all(path).map_err(|error| path_error(path, &error)))
    })
    .await?;
    let secrets: Vec<ImportedSecret> =
        agents.iter().flat_map(|imported| imported.secrets.clone()).collect();
    for ImportedSecret { name, value } in secrets {
        secret::set(control, SetSecret { name, value, audience: None }).await?;
    }
    let names: Vec<Name> = agents.iter().map(|imported| imported.spec.name.clone()).collect();
    let owned_control = control.clone();
    let work = async move {
        let mut outcomes = Vec::new();
        for imported in agents {
            let error = start_agent(&owned_control, &imported, replace).await.err();
            let has_failed = error.is_some();
            outcomes.push(ImportOutcome { name: imported.spec.name, error });
            if has_failed {
                break;
            }
        }
        Ok(outcomes)
    };
    control.data.run(names, Box::pin(work)).await
}

/// Checks that an agent is valid, that its name is free or may be taken, and that its secrets are
/// set or supplied.
async fn check(control: &Control, imported: &ImportedAgent, replace: bool) -> ApiResult<()> {
    let spec = &imported.spec;
    spec.check()?;
    let name = spec.name.clone();
    let (exists, secrets) =
        control.node.read(move |node| (node.spec(&name).is_some(), node.secrets())).await?;
    if exists && !replace {
        return Err(ErrorCode::AgentExists { name: spec.name.clone() }.into());
    }
    let missing_secret = spec.secrets.iter().find(|name| {
        !imported.supplies(name) && secrets.iter().all(|secret| secret.name != **name)
    });
    match missing_secret {
        Some(name) => Err(ErrorCode::UnknownSecret { name: name.clone() }.into()),
        None => Ok(()),
    }
}

/// Starts an agent, and waits until each of its instances runs or has done its work.
async fn start_agent(
    control: &Control,
    imported: &ImportedAgent,
    replace: bool,
) -> Result<(), String> {
    let cause = |error: ApiError| error.why.into_string();
    let before = control.view_now().await.map_err(cause)?;
    let request = StartAgent {
        spec: imported.spec.clone(),
        pin: imported.is_pinned().then(|| control.node.id()),
        replace: Some(replace),
        wait_for_quorum_ms: None,
    };
    agent::start(control, request).await.map_err(cause)?;
    let deadline = Instant::now() + ImportedAgent::START_TIMEOUT;
    let names: Vec<Name> = imported.spec.instances().collect();
    for name in names {
        let previous = before.agents.iter().find(|view| view.id == name);
        loop {
            let views = control.view_now().await.map_err(cause)?;
            let view = views.agents.iter().find(|view| view.id == name);
            if is_ready(imported, previous, view)? {
                break;
            }
            if Instant::now() >= deadline {
                let minutes = ImportedAgent::START_TIMEOUT.as_secs() / 60;
                return Err(format!("It did not start within {minutes} minutes."));
            }
            sleep(CHECK_INTERVAL).await;
        }
    }
    Ok(())
}

/// Returns `true` once an instance after `previous` has started, and an error if none will.
fn is_ready(
    imported: &ImportedAgent,
    previous: Option<&AgentView>,
    view: Option<&AgentView>,
) -> Result<bool, String> {
    let view = view.ok_or("It was removed.")?;
    let is_new = previous.is_none_or(|old| (old.node, old.since) != (view.node, view.since));
    if is_new && imported.has_started(view.phase, view.last_exit.as_ref()) {
        return Ok(true);
    }
    if is_new && matches!(view.phase, Some(AgentPhase::Failed | AgentPhase::Finished)) {
        let reason = view.last_exit.as_ref().map(|exit| format!(": {}", exit.reason));
        return Err(format!("It ended{}.", reason.unwrap_or_default()));
    }
    if is_new && view.health == AgentHealth::Unhealthy {
        let reason =
            view.last_exit.as_ref().map(|exit| format!(" Its last exit: {}.", exit.reason));
        let note = view.health_note.as_deref().unwrap_or("is unhealthy");
        return Err(format!("It {note}.{}", reason.unwrap_or_default()));
    }
    if view.should_run { Ok(false) } else { Err("It was stopped.".to_owned()) }
}

/// Runs `work` on a thread that may block.
async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> ApiResult<T> + Send + 'static,
) -> ApiResult<T> {
    let result = spawn_blocking(work).await;
    result.map_err(|error| ErrorCode::Unavailable { reason: error.to_string() })?
}

fn path_error(path: &Path, error: &io::Error) -> ApiError {
    ErrorCode::BadArguments { reason: format!("{}: {error}", path.display()) }.into()
}
