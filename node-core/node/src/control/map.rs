//! Commands about maps.
//!
//! A *map* runs one command line for each of many input files of this computer, each as a job of
//! its own. A map without inputs is a single job. The handlers here build and check the plan of a
//! map, and `maps` then submits the jobs and collects their results.

use std::{collections::BTreeMap, path::PathBuf};

use covey_cluster_logic::tasks::Tasks;
use covey_os::task::spawn_blocking;
use covey_types::{Name, NodeId, agent::Confinement, job::JobSpec, secret::SecretName};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, requests::requests_with};
use crate::{
    maps::{JobSetupError, MapError, MapItemView, MapPlan, MapView, find_inputs},
    operations::data::paths::local_folder,
};

/// Number of commands in a preview.
const PREVIEWED_COMMANDS: usize = 3;

/// Runs a command once, or once for each input. This node drives the jobs, also after a restart.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
#[ts(optional_fields)]
pub struct StartMap {
    /// Name in lists; default: the name of the program.
    pub name: Option<Name>,
    /// Command line, as for a shell. The placeholder `{}` and its variants stand for the input
    /// file.
    pub command: String,
    /// Files with one job each, at most 10,000; a folder stands for the visible files directly in
    /// it. Empty for a single job.
    pub inputs: Vec<String>,
    /// Pattern that the names of the inputs must match, such as `*.wav`.
    pub pattern: Option<String>,
    /// Files and folders that every job gets.
    pub files: Vec<String>,
    /// Folder for the files that successful jobs create or change. No existing file is replaced.
    pub results: Option<String>,
    /// Computer of the jobs; default: the least busy one.
    pub node: Option<NodeId>,
    #[ts(type = "Record<string, string>")]
    pub env: BTreeMap<String, String>,
    /// Secrets that the jobs get as environment variables.
    pub secrets: Vec<SecretName>,
    /// Confinement of the jobs; default: they have the rights of the user of their computer.
    pub confinement: Option<Confinement>,
    /// Memory limit of each job in MiB; default: none.
    pub memory_mib: Option<u32>,
    /// CPU limit of each job in percent of one CPU; default: none.
    pub cpu_percent: Option<u32>,
}

/// Started map.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MapStarted {
    pub map: u64,
}

/// Expands the command of a map without running it; the fields are those of [`StartMap`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PreviewMap {
    pub command: String,
    pub inputs: Vec<String>,
    pub pattern: Option<String>,
}

/// First commands of a map.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MapPreviewView {
    /// Number of inputs; 0 if they cannot be listed.
    pub total: usize,
    pub commands: Vec<String>,
    /// Reason why the map cannot start.
    pub problem: Option<String>,
}

requests_with! {
    {}
    /// Lists at most 200 maps and single jobs of the cluster: unfinished ones first, then the
    /// newest. They are followed by this node's older detached maps, which run without a client.
    ListMaps
}

requests_with! {
    {
        /// Id of the map.
        pub map: u64,
    }
    /// Lists at most 200 jobs of a map, the failed ones first.
    ListMapItems
    /// Cancels the queued and running jobs of a map, and starts no further jobs.
    CancelMap
    /// Retries the failed and cancelled jobs of a map that this node started.
    ResumeMap
    /// Starts a new copy of a finished map of this node, with the current contents of its files.
    RepeatMap
}

pub(super) async fn start(control: &Control, request: StartMap) -> ApiResult<MapStarted> {
    let inputs = local_paths(&request.inputs)?;
    let pattern = request.pattern;
    let files = local_paths(&request.files)?;
    let results = request.results.as_deref().map(local_folder).transpose()?;

    // The settings that all jobs share, limited to the rights that the caller has.
    let common = control.caller.restrict_job(JobSpec {
        node: request.node,
        env: request.env,
        secrets: request.secrets,
        confinement: request.confinement,
        memory_mib: request.memory_mib,
        cpu_percent: request.cpu_percent,
        ..JobSpec::default()
    })?;
    let mut plan = MapPlan {
        name: request.name,
        line: request.command,
        inputs: Vec::new(), // Filled in below, because finding the inputs reads the disk.
        prepared: None,
        files,
        results,
        common,
    };

    prepare_and_start(control, move || {
        if !inputs.is_empty() || pattern.is_some() {
            plan.inputs = find_inputs(&inputs, pattern.as_deref())?;
        }
        plan.prepare()?;
        Ok(plan)
    })
    .await
}

/// Runs `prepare` on a thread that may block, because it reads the disk, and starts the map that it
/// has planned.
async fn prepare_and_start(
    control: &Control,
    prepare: impl FnOnce() -> Result<MapPlan, JobSetupError> + Send + 'static,
) -> ApiResult<MapStarted> {
    let prepared = spawn_blocking(prepare).await.map_err(|_ended| ErrorCode::Stopping)?;
    let plan = prepared.map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    control.node.primitives().wait_for_group().await?;
    let map = control.node.parts.maps.add(plan).await?;
    Ok(MapStarted { map })
}

pub(super) async fn preview(_: &Control, request: PreviewMap) -> ApiResult<MapPreviewView> {
    let view = spawn_blocking(move || expand(request))
        .await
        .map_err(|_ended| ErrorCode::Stopping)?;
    Ok(view)
}

/// Finds the inputs of a map, and expands its first commands. Blocks the thread.
fn expand(request: PreviewMap) -> MapPreviewView {
    let paths = match local_paths(&request.inputs) {
        Ok(paths) => paths,
        Err(error) => return failed_preview(0, error.why.into_string()),
    };
    let inputs = match find_inputs(&paths, request.pattern.as_deref()) {
        Ok(inputs) => inputs,
        Err(error) => return failed_preview(0, error.to_string()),
    };

    let total = inputs.len();
    let plan = MapPlan { line: request.command, inputs, ..MapPlan::default() };
    match plan.preview(PREVIEWED_COMMANDS) {
        Ok(commands) => MapPreviewView { total, commands, problem: None },
        Err(error) => failed_preview(total, error.to_string()),
    }
}

/// Returns the preview of a map that has `total` inputs and cannot start.
fn failed_preview(total: usize, problem: String) -> MapPreviewView {
    MapPreviewView { total, commands: Vec::new(), problem: Some(problem) }
}

pub(super) async fn list(control: &Control, _: ListMaps) -> ApiResult<Vec<MapView>> {
    control.node.primitives().wait_for_group().await?;
    let mut maps = control.node.parts.maps.list()?;
    control.caller.redact_jobs(&mut maps).await?;
    Ok(maps)
}

pub(super) async fn items(control: &Control, request: ListMapItems) -> ApiResult<Vec<MapItemView>> {
    control.node.primitives().wait_for_group().await?;
    let mut items = control.node.parts.maps.items(request.map)?;
    control.caller.redact_jobs(&mut items).await?;
    Ok(items)
}

pub(super) async fn cancel(control: &Control, request: CancelMap) -> ApiResult<()> {
    control.node.primitives().wait_for_group().await?;
    let maps = &control.node.parts.maps;

    // First tell the node that drives the map to stop submitting jobs. That node may be
    // unreachable. We still cancel the jobs that it has submitted, and report the failure only
    // afterwards.
    let halt_result = maps.halt(request.map).await;
    let open_jobs = maps.open_jobs(request.map)?;
    for jobs in open_jobs.chunks(Tasks::MAX_SUBMISSION) {
        control.caller.task_client.cancel(jobs.to_vec()).await?;
    }

    Ok(halt_result?)
}

pub(super) async fn resume(control: &Control, request: ResumeMap) -> ApiResult<()> {
    control.node.primitives().wait_for_group().await?;
    Ok(control.node.parts.maps.resume(request.map).await?)
}

pub(super) async fn repeat(control: &Control, request: RepeatMap) -> ApiResult<MapStarted> {
    let plan = control.node.parts.maps.plan_to_repeat(request.map)?;

    prepare_and_start(control, move || {
        plan.prepare()?;
        Ok(plan)
    })
    .await
}

fn local_paths(texts: &[String]) -> ApiResult<Vec<PathBuf>> {
    texts
        .iter()
        .map(|text| local_folder(text).map_err(ApiError::from))
        .collect()
}

impl From<MapError> for ApiError {
    fn from(error: MapError) -> Self {
        let reason = error.to_string();
        match error {
            MapError::Unknown
            | MapError::NotResumable
            | MapError::NotRepeatable
            | MapError::NotDetached => ErrorCode::BadArguments { reason }.into(),
            MapError::Disk(_) | MapError::Unconfirmed | MapError::FilesEvicted => {
                ErrorCode::Unavailable { reason }.into()
            }
            MapError::State(error) => error.into(),
        }
    }
}
