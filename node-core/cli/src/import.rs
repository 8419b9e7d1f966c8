//! Implements `covey apply` and `covey export`.
//!
//! `covey apply` makes the cluster match a compose file, a Procfile, the MCP servers of an
//! assistant, or the running model servers. It turns its input into a *plan* of agents and
//! schedules, shows how the plan differs from the cluster, and lets the node apply it once the
//! user agrees. `covey export` goes the other way, and describes the cluster as a file.

mod adopt;
mod batch;
mod release;
mod running;
pub(super) mod stack;
#[cfg(test)]
mod tests;
mod text;

use std::{
    collections::BTreeMap,
    env,
    io::{self, IsTerminal as _},
    path::PathBuf,
};

use covey_adoption::{ClassifyImport, CompareImport, ExportCluster, PlanImport, StartImport};
use covey_import::{DEFAULT_FILES, ImportAction, ImportComparison, ImportOptions, ImportPlan};
use covey_node::control::to_json;
use covey_types::{Name, secret::SecretName};
use serde_json::json;

pub(super) use self::{
    adopt::adopt,
    release::{Owner, run as release},
    text::access_text,
};
use super::{
    CliError, CliResult,
    args::{ImportArgs, NodeSelector},
    client::{Client, MAX_TIMEOUT},
    data::edits::PlannedEdits,
    out::Out,
};

/// Error message for a file from which no agent can be made.
const NO_SERVICE_MESSAGE: &str = "the file has no service that Covey can run";

/// Shows the plan with its differences from the cluster, and applies it after consent.
pub(super) async fn run(selector: &NodeSelector, out: &Out, args: &ImportArgs) -> CliResult<()> {
    if args.computer.is_chosen() {
        let client = args.computer.direct(&selector.client()?).await?;
        if client.managed_node().is_some() {
            let (plan, comparison) = plan_on_managed_computer(&client, args).await?;
            return review(&client, out, args, plan, comparison).await;
        }
    }

    // The files may refer to environment variables. Those that are not valid UTF-8 are skipped.
    let environment = env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let mut plan = if args.running {
        running::plan(&selector.client()?).await?
    } else {
        plan_from_files(args, environment).map_err(CliError::Usage)?
    };

    let client = match selector.client() {
        Err(CliError::NoNode { .. }) if args.consent.dry_run => {
            out.result(&plan.without_secrets(), || text::describe(&plan));
            out.note(
                "Covey isn't running, so this plan doesn't take your existing agents into account",
            );
            return Ok(());
        }
        client => client?,
    };

    // The node decides which mounts count as data, where `--mount` has not, and then works out the
    // steps that lead from the current cluster to the plan.
    plan.choose_mounts(args.mount.clone());
    let plan = client.request_within(&ClassifyImport { plan }, MAX_TIMEOUT).await?;
    let comparison = client.request(&CompareImport { plan: plan.clone() }).await?;
    review(&client, out, args, plan, comparison).await
}

/// Has another computer read one of its own files, and returns the plan with its comparison.
async fn plan_on_managed_computer(
    client: &Client,
    args: &ImportArgs,
) -> CliResult<(ImportPlan, ImportComparison)> {
    let computer = client.computer();
    let file = match args.files.as_slice() {
        [file] if client.check_path(file).is_ok() => file,
        _ => {
            return Err(CliError::Usage(format!(
                "give the full path of one file on {computer}. To send a compose file from this \
                 computer, use `covey stack add NAME FILE --on {computer}`"
            )));
        }
    };

    let request = PlanImport {
        path: file.display().to_string(),
        prefix: args.prefix.clone(),
        profiles: Some(args.with_profile.clone()),
        mounts: Some(args.mount.iter().cloned().collect()),
        ..PlanImport::default()
    };
    let preview = client.request_within(&request, MAX_TIMEOUT).await?;
    preview.plan.zip(preview.comparison).ok_or_else(|| {
        let cause = preview.error.map(|error| error.message).unwrap_or_default();
        CliError::Failed(format!("on {computer}: {cause}"))
    })
}

/// Shows a plan, and applies it after consent.
async fn review(
    client: &Client,
    out: &Out,
    args: &ImportArgs,
    plan: ImportPlan,
    comparison: ImportComparison,
) -> CliResult<()> {
    let description = text::describe_comparison(&plan, &comparison, args.permissions.prune);
    let edits = PlannedEdits::find(client, out, &comparison).await;
    let description = description + &edits.describe();

    if args.consent.dry_run {
        let mut json = to_json(&plan.without_secrets());
        if let Some(fields) = json.as_object_mut() {
            fields.insert("comparison".to_owned(), to_json(&comparison));
        }
        out.result(&json, || description);
        return Ok(());
    }

    if !out.json {
        out.line(&description);
    }
    check_applicable(&comparison, args)?;

    let remove = if args.permissions.prune {
        comparison.names(ImportAction::Remove)
    } else {
        Vec::new()
    };
    let step_count = remove.len()
        + comparison.names(ImportAction::Add).len()
        + comparison.names(ImportAction::Change).len()
        + comparison.names(ImportAction::Replace).len();

    let has_changes = step_count > 0 || !edits.is_empty();
    if has_changes && !args.consent.yes {
        if out.json || !io::stdin().is_terminal() {
            let text = "nothing was changed; add `--yes` to apply the plan, or `--dry-run` to only see \
                 it";
            return Err(CliError::Usage(text.to_owned()));
        }
        if !out.confirm("Apply this plan?") {
            out.note("nothing was changed");
            return Ok(());
        }
    }

    // Send the files that the user has edited before applying the plan. An update whose trial start
    // fails is rolled back, and that must not undo the edits too.
    edits.send(client, out).await?;

    // If the edits were the only change, don't go on to print "nothing to change".
    if step_count == 0 && !edits.is_empty() && !out.json {
        return Ok(());
    }

    let request =
        StartImport { plan, replace: Some(args.permissions.replace), remove: Some(remove) };
    apply(client, out, &request, step_count).await
}

/// Fails if the plan is empty, or cannot be applied with these arguments.
fn check_applicable(comparison: &ImportComparison, args: &ImportArgs) -> CliResult<()> {
    if comparison.steps.is_empty() {
        let reason = if args.running {
            running::NO_SERVER_MESSAGE
        } else {
            NO_SERVICE_MESSAGE
        };
        return Err(CliError::Failed(reason.to_owned()));
    }

    if !args.permissions.replace {
        check_replaces_nothing(comparison)?;
    }

    if !comparison.missing_secrets.is_empty() {
        let names: Vec<&str> = comparison.missing_secrets.iter().map(SecretName::as_str).collect();
        return Err(CliError::Failed(format!(
            "these secrets are not set: {}; see `covey secret set`",
            names.join(", ")
        )));
    }

    if !comparison.obstacles.is_empty() {
        return Err(CliError::Failed(comparison.obstacles.join("; ")));
    }
    Ok(())
}

/// Returns an error if the plan would replace an existing stack or agent.
fn check_replaces_nothing(comparison: &ImportComparison) -> CliResult<()> {
    if let Some(question) = comparison.steps.iter().find_map(|step| step.question.as_ref()) {
        return Err(CliError::Failed(format!(
            "{question}; replace it with `--replace`, or start another stack with `--prefix`"
        )));
    }

    let taken_names = comparison.names(ImportAction::Replace);
    if !taken_names.is_empty() {
        return Err(CliError::Failed(format!(
            "these agents exist already: {}; replace them with `--replace`, or choose other names \
             with `--prefix`",
            taken_names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
        )));
    }
    Ok(())
}

/// Has the node apply a plan, and reports the outcome of each step. The node stops at a failed
/// step, so there may be fewer outcomes than `step_count`.
async fn apply(
    client: &Client,
    out: &Out,
    request: &StartImport,
    step_count: usize,
) -> CliResult<()> {
    let mut outcomes = Vec::new();
    if step_count > 0 {
        out.note("applying; Covey continues even if you press Ctrl-C ...");
        let names: Vec<&Name> = request.plan.agents.iter().map(|agent| &agent.spec.name).collect();
        let work = client.request_within(request, MAX_TIMEOUT);
        outcomes = Box::pin(adopt::with_progress(client, out, &names, work)).await?;
    }

    let json = json!({ "plan": request.plan.without_secrets(), "outcomes": outcomes });
    out.result(&json, || text::describe_outcomes(&outcomes));

    for outcome in &outcomes {
        if let Some(error) = &outcome.error {
            let rest = if outcomes.len() < step_count {
                " The later steps were not taken."
            } else {
                ""
            };
            return Err(CliError::Failed(format!("{}: {error}{rest}", outcome.name)));
        }
    }
    Ok(())
}

/// Reads the files, and returns their plan. As in Docker Compose, later files override the first.
fn plan_from_files(
    args: &ImportArgs,
    environment: BTreeMap<String, String>,
) -> Result<ImportPlan, String> {
    let file = match args.files.first() {
        Some(file) => file.clone(),
        None => DEFAULT_FILES
            .into_iter()
            .map(PathBuf::from)
            .find(|path| path.exists())
            .ok_or(
                "this folder has no compose file; give its path, as in `covey apply \
                 wiki/compose.yaml`",
            )?,
    };
    let overrides = args
        .files
        .iter()
        .skip(1)
        .map(|path| dunce::canonicalize(path).unwrap_or_else(|_| path.clone()))
        .collect();

    let options = ImportOptions {
        environment,
        prefix: args.prefix.clone(),
        profiles: args.with_profile.clone(),
        overrides,
        ..ImportOptions::default()
    };

    covey_import::plan_file(&file, &options).map_err(|error| error.message)
}

/// Prints a compose file that describes the cluster, with notes on what the file leaves out.
pub(super) async fn export(client: &Client, out: &Out) -> CliResult<()> {
    let file = client.request(&ExportCluster {}).await?;
    if out.json {
        out.result(&file, String::new);
    } else {
        out.text(file.text.trim_end());
    }

    // The notes are also comments in the file. Repeat them only if the output is redirected, where
    // the user would not see those comments.
    if !io::stdout().is_terminal() {
        for sentence in file.warnings.iter().chain(&file.omissions) {
            out.note(sentence);
        }
    }
    Ok(())
}
