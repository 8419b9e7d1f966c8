//! Commands about workflows, whose steps depend on each other.
//!
//! A person writes a workflow as YAML or JSON, and each step runs a command or a task for an agent.
//! This module translates the steps into a `WorkflowPlan`, in which every step is a task, and
//! proposes the plan. `covey_cluster_logic::workflows` then runs the steps in order.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    time::Duration,
};

use covey_cluster_logic::{
    tasks::{JobClass, NewTask},
    workflows::{
        ITEM, StepCondition, StepPlan, WorkflowCommand, WorkflowError, WorkflowPlan, WorkflowRow,
        WorkflowView, shell_line,
    },
};
use covey_import::Yaml;
use covey_os::task::spawn_blocking;
use covey_raft::ProposeError;
use covey_types::{Name, certificate::Role, job::JobSpec};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use ts_rs::TS;

use super::{
    ApiError, ApiResult, Control, ErrorCode, ListWorkflows,
    caller::Caller,
    dispatch::{key, wait_time},
    task::NewTaskRequest,
};
use crate::operations::data::paths::local_folder;

/// Starts a workflow: steps that depend on others, and undo their effects after a failure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartWorkflow {
    /// Name of the workflow. It replaces an ended workflow of that name, but not a running one.
    pub name: Name,
    /// Steps by name: at most 200, and 64 KiB in total.
    #[ts(as = "BTreeMap<String, WorkflowStep>")]
    pub steps: BTreeMap<String, Value>,
    /// Idempotency key: a repeated request starts no other workflow.
    pub key: Option<String>,
}

/// Starts the workflow of a YAML or JSON file on this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct StartWorkflowFile {
    pub path: String,
}

/// Started workflow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WorkflowStarted {
    pub name: Name,
}

/// Step of a workflow: a command, or a task for an agent. Texts may contain the values of earlier
/// steps, such as `${NAME.stdout}`, and `${item}` in a step with `each`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct WorkflowStep {
    /// Command to run on the least busy computer. It is either a line for `sh`, or a list of a
    /// program and its arguments, or a full job specification whose `command` has one of these two
    /// forms.
    #[ts(optional, type = "string | Array<string> | Partial<JobSpec>")]
    pub run: Option<Value>,
    /// Task for an agent, without an idempotency key or a payment.
    pub task: Option<NewTaskRequest>,
    /// Steps that must end before this one begins. Steps whose values it uses need not be listed.
    #[serde(default)]
    #[ts(optional, type = "Array<string>")]
    pub needs: BTreeSet<String>,
    /// Condition: `STEP.succeeded`, `STEP.failed`, `STEP.FIELD == VALUE` or `STEP.FIELD != VALUE`.
    #[serde(rename = "if")]
    pub condition: Option<String>,
    /// List, or lines of text: the step runs for each element, and its values are lists.
    #[ts(optional, type = "unknown")]
    pub each: Option<Value>,
    /// Number of further tries after a failure: default 0, at most 60.
    #[serde(default)]
    #[ts(as = "Option<u32>", optional)]
    pub retries: u32,
    /// Command or task that removes the effect, if the workflow fails or is cancelled later.
    pub undo: Option<StepWork>,
}

/// Command or task.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StepWork {
    /// Command, in the same forms as the `run` of a step.
    #[ts(optional, type = "string | Array<string> | Partial<JobSpec>")]
    pub run: Option<Value>,
    /// Task for an agent.
    pub task: Option<NewTaskRequest>,
}

/// Reads a workflow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetWorkflow {
    pub name: Name,
    /// Time to wait for the end, in milliseconds: default 0, at most 600,000.
    pub wait_ms: Option<u64>,
}

/// Stops the running steps of a workflow, then undoes all effects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CancelWorkflow {
    pub name: Name,
}

/// Longest wait for a workflow.
const MAX_WAIT: Duration = Duration::from_mins(10);
/// Maximum size of a workflow file in bytes. It is far above the 64 KiB limit of the steps, to
/// leave room for comments.
const MAX_FILE_LEN: u64 = 1 << 20;

impl StartWorkflow {
    /// Reads a workflow from a YAML file; JSON works too, as a subset of YAML. Blocks the thread.
    ///
    /// # Errors
    ///
    /// Returns the reason if the file cannot be read or does not describe a workflow.
    pub fn read(file: &Path) -> Result<Self, String> {
        if fs::metadata(file).is_ok_and(|metadata| metadata.len() > MAX_FILE_LEN) {
            return Err("the file is too large for a workflow".to_owned());
        }

        let text = fs::read_to_string(file).map_err(|error| error.to_string())?;
        // The callback expands no variables: `${…}` is filled in later, when the step runs.
        let value = Yaml::read(&text, |text| Ok(text.to_owned()))?;
        serde_json::from_value(value.to_json()).map_err(|error| error.to_string())
    }
}

pub(super) async fn start_file(
    control: &Control,
    request: StartWorkflowFile,
) -> ApiResult<WorkflowStarted> {
    let file = local_folder(&request.path)?;

    let reading = spawn_blocking(move || {
        // Accept only a regular file, because reading a device or a pipe might never end.
        if !file.is_file() {
            return Err("there is no such file".to_owned());
        }
        StartWorkflow::read(&file)
    });
    let workflow = reading.await.map_err(|_| ErrorCode::Stopping)?.map_err(|error| {
        ErrorCode::BadArguments { reason: format!("{}: {error}", request.path) }
    })?;

    let name = workflow.name.clone();
    start(&control.caller, workflow).await?;
    Ok(WorkflowStarted { name })
}

pub(super) async fn start(caller: &Caller, request: StartWorkflow) -> ApiResult<()> {
    let StartWorkflow { name, steps, key: raw_key } = request;
    let key = key(raw_key)?;
    caller.check_submitter().await?;

    // A job may start a workflow. The level says how deeply the workflow's jobs are nested then.
    let level = caller.task_client.job_level(caller.job().map(|job| job.id))?;

    let names: BTreeSet<String> = steps.keys().cloned().collect();
    let mut plans = BTreeMap::new();
    for (step, value) in steps {
        let plan = step_plan(caller, level, &names, value)
            .map_err(|reason| WorkflowError::Invalid { place: format!("step {step}"), reason })?;
        plans.insert(step, plan);
    }

    let start = WorkflowCommand::Start { name, plan: Box::new(WorkflowPlan { steps: plans }) };
    match caller.task_client.change_workflow(start, key).await {
        // This node's role was checked before, and is enough for a workflow of tasks. So if the
        // leader refuses, it is because of the `run` steps, which need an admin.
        Err(ProposeError::Forbidden) => {
            Err(ErrorCode::Forbidden { required_role: Role::Admin }.into())
        }
        result => Ok(result?),
    }
}

pub(super) async fn get(caller: &Caller, request: GetWorkflow) -> ApiResult<WorkflowView> {
    let GetWorkflow { name, wait_ms } = request;
    let wait = wait_time("wait_ms", wait_ms.unwrap_or_default(), MAX_WAIT)?;

    let view = caller.task_client.workflow(&name, wait).await?;
    view.ok_or_else(|| WorkflowError::Unknown { name }.into())
}

pub(super) async fn list(control: &Control, _: ListWorkflows) -> ApiResult<Vec<WorkflowRow>> {
    control.node.primitives().wait_for_group().await?;
    Ok(control.caller.task_client.workflows()?)
}

pub(super) async fn cancel(control: &Control, request: CancelWorkflow) -> ApiResult<()> {
    Ok(control.caller.task_client.cancel_workflow(request.name).await?)
}

/// Returns the plan of a step, or the reason why the step is invalid. `names` holds the names of
/// all steps of the workflow.
fn step_plan(
    caller: &Caller,
    level: usize,
    names: &BTreeSet<String>,
    step: Value,
) -> Result<StepPlan, String> {
    let step: WorkflowStep = serde_json::from_value(step).map_err(|error| error.to_string())?;
    let WorkflowStep { run, task, needs, condition, each, retries, undo } = step;

    // `${NAME…}` is a workflow reference if `NAME` is a step, or is `item` in a step with `each`.
    let is_reference = |name: &str| names.contains(name) || (name == ITEM && each.is_some());
    let task = new_task(caller, level, &is_reference, StepWork { run, task })?;
    let undo = match undo {
        Some(work) => Some(new_task(caller, level, &is_reference, work)?),
        None => None,
    };
    let condition = match condition {
        Some(text) => Some(text.parse::<StepCondition>().map_err(|error| error.to_string())?),
        None => None,
    };

    Ok(StepPlan { task, undo, needs, condition, each: each.map(|each| each.to_string()), retries })
}

/// Returns the task for a step. `level` is the depth at which a command is nested in other jobs.
fn new_task(
    caller: &Caller,
    level: usize,
    is_reference: &impl Fn(&str) -> bool,
    work: StepWork,
) -> Result<NewTask, String> {
    match (work.run, work.task) {
        // An agent must not run commands. They would run with its owner's rights, so an agent in a
        // container, for example, could use them to escape from it.
        (Some(_), None) if caller.agent().is_some() => {
            Err("workflows of agents have tasks, and no commands".to_owned())
        }
        (Some(run), None) => {
            let requested = job_spec(run, is_reference)?;
            let spec = caller.restrict_job(requested).map_err(|error| reason_of(&error))?;

            let task =
                NewTask::job_of_class(&spec, caller.messages().node(), JobClass::Level(level))
                    .map_err(|error| error.to_string())?;
            Ok(NewTask { attempts: NewTask::ATTEMPTS, ..task })
        }
        (None, Some(task)) => {
            let session = None;
            task.into_task(session, caller).map_err(|error| reason_of(&error))
        }
        (Some(_), Some(_)) | (None, None) => Err("expected `run` or `task`".to_owned()),
    }
}

/// Returns the reason of `error` without its full stop, so that it fits into another sentence.
fn reason_of(error: &ApiError) -> String {
    error.why.trim_end_matches('.').to_owned()
}

/// Returns the job specification of a command. In a shell line, references to the values of other
/// steps are replaced by environment variables.
fn job_spec(run: Value, is_reference: &impl Fn(&str) -> bool) -> Result<JobSpec, String> {
    // Expand the short forms of `run` to a specification whose command is a list of words.
    let mut fields = match run {
        Value::Object(fields) => fields,
        command => Map::from_iter([("command".to_owned(), command)]),
    };
    if let Some(Value::String(line)) = fields.get("command") {
        let command = json!(["sh", "-c", line]);
        fields.insert("command".to_owned(), command);
    }

    // If another step's output were pasted into a shell line, the shell could execute parts of it.
    // So each reference becomes an environment variable that carries the value.
    if let Some(line) = fields.get_mut("command").and_then(line_for_shell) {
        let (new_line, variables) = shell_line(line, is_reference);
        *line = new_line;
        if let Value::Object(env) = fields.entry("env").or_insert_with(|| json!({})) {
            env.extend(variables.into_iter().map(|(name, value)| (name, value.into())));
        }
    }

    // Apart from three numeric fields, a job specification expects strings.
    for (name, value) in &mut fields {
        let is_number = matches!(name.as_str(), "timeout_ms" | "memory_mib" | "cpu_percent");
        if !is_number {
            stringify_scalars(value);
        }
    }

    let spec = Value::Object(fields);
    let spec: JobSpec = serde_json::from_value(spec).map_err(|error| error.to_string())?;
    if spec.command.first().is_none_or(String::is_empty) {
        return Err("`run` has no program".to_owned());
    }

    Ok(spec)
}

/// Returns the line that a command gives a shell to execute, as in `bash -ec LINE`.
fn line_for_shell(command: &mut Value) -> Option<&mut String> {
    const SHELLS: [&str; 5] = ["sh", "bash", "dash", "ksh", "zsh"];

    let words = command.as_array_mut()?;
    let program = words.first()?.as_str()?;
    let file_name = program.rsplit('/').next()?;
    if !SHELLS.contains(&file_name) {
        return None;
    }

    let option_index = words
        .iter()
        .position(|word| word.as_str().is_some_and(has_command_option))?;
    match words.get_mut(option_index + 1)? {
        Value::String(line) => Some(line),
        _ => None,
    }
}

/// Returns `true` if `word` is the option `-c`, alone or combined with other short options.
fn has_command_option(word: &str) -> bool {
    word.starts_with('-') && !word.starts_with("--") && word.contains('c')
}

/// Converts numbers and booleans to strings, recursively: YAML parses `PORT: 8080` as a number.
fn stringify_scalars(value: &mut Value) {
    match value {
        Value::Number(_) | Value::Bool(_) => *value = Value::String(value.to_string()),
        Value::Array(items) => items.iter_mut().for_each(stringify_scalars),
        Value::Object(fields) => fields.values_mut().for_each(stringify_scalars),
        Value::Null | Value::String(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yaml_scalars_become_typed_json_values() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("release.yaml");
        let text = "name: release\nsteps:\n  build:\n    run: |\n      make\n    retries: 3\n    \
                    each: [1, \"1\", true, v1]\n    if:\n";
        fs::write(&file, text).unwrap();

        let workflow = StartWorkflow::read(&file).unwrap();

        let each = json!([1, "1", true, "v1"]);
        let build = json!({ "run": "make\n", "retries": 3, "each": each, "if": null });
        assert_eq!(workflow.steps["build"], build);
    }

    #[test]
    fn limits_of_a_command_stay_numbers() {
        let run = json!({ "command": "make", "timeout_ms": 1, "memory_mib": 2, "cpu_percent": 3 });

        let spec = job_spec(run, &|_: &str| false).unwrap();

        assert_eq!(
            (spec.timeout_ms, spec.memory_mib, spec.cpu_percent),
            (Some(1), Some(2), Some(3))
        );
    }

    #[test]
    fn run_accepts_a_shell_line_an_argument_list_or_a_specification() {
        let is_reference = |name: &str| name == "build";
        let command = |run: Value| job_spec(run, &is_reference).map(|spec| spec.command);
        let words = |words: &[&str]| -> Result<Vec<String>, String> {
            Ok(words.iter().map(|word| (*word).to_owned()).collect())
        };

        assert_eq!(command(json!("make all")), words(&["sh", "-c", "make all"]));
        assert_eq!(command(json!(["sleep", 1])), words(&["sleep", "1"]));
        let run = json!({ "command": "echo ${build.stdout}", "env": { "PORT": 8080 } });
        let spec = job_spec(run, &is_reference).unwrap();
        assert_eq!(spec.command[2], "echo ${COVEY_VALUE_1}");
        assert_eq!(spec.env["COVEY_VALUE_1"], "${build.stdout}");
        assert_eq!(spec.env["PORT"], "8080");
        let spec =
            job_spec(json!(["/bin/bash", "-ec", "rm ${build.stdout}"]), &is_reference).unwrap();
        assert_eq!(spec.command[2], "rm ${COVEY_VALUE_1}", "the shell executes no value");
        assert!(command(json!([])).is_err());
        assert!(command(json!({ "comand": "make" })).unwrap_err().contains("`comand`"));
    }
}
