//! Implements `covey adopt` and `covey release`.
//!
//! A stack is a set of containers that a compose file describes. Adoption takes over a stack that
//! Docker Compose has run, together with its data, and makes it an agent. A release hands the
//! stack back to Compose. Both commands show their plan first, and ask for consent.

use std::{
    collections::BTreeMap,
    env, fs,
    io::{self, IsTerminal as _},
    path,
    time::Duration,
};

use covey_adoption::{
    FoundStack, GetStackProgress, ImportPreview, ListFoundStacks, PlanImport, PreviewRelease,
    ReleasePreview, ReleaseStack, StartImport,
};
use covey_import::{ImportNeed, ImportPlan, ImportedAgent};
use covey_node::control::ListAgents;
use covey_types::Name;
use serde_json::json;
use tokio::time::sleep;

use super::text;
use crate::{
    CliError, CliResult,
    args::{AdoptArgs, ImportConsent, ReleaseArgs},
    client::{Client, MAX_TIMEOUT},
    data::tables::size,
    out::{Out, table},
    text::NodeNameTable,
    wait::WaitText,
};

/// Interval at which the progress is read; most steps take about a second.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(400);

/// Advice on what the user has to do differently once Covey runs the stack.
const ADOPTION_ADVICE: [&str; 4] = [
    "After a reboot, the stack starts only when Covey does: see `covey autostart --help`.",
    "After the adoption, use `covey apply` instead of `docker compose up`, which can take the stack down.",
    "In backup scripts, use `covey restart` instead of `docker compose start`, which can leave a service off.",
    "They should also use `covey exec` instead of `docker exec`, which fails during a snapshot.",
];

/// Adopts the named stack after consent. Without a name, lists the stacks that Compose runs.
pub(crate) async fn adopt(client: &Client, out: &Out, args: &AdoptArgs) -> CliResult<()> {
    let Some(stack) = &args.stack else {
        return list(client, out).await;
    };

    let preview = request_plan(client, stack, args).await?;
    let (Some(plan), Some(comparison)) = (preview.plan, preview.comparison) else {
        let cause = preview.error.map(|error| error.message).unwrap_or_default();
        return Err(CliError::Failed(format!(
            "{cause}; check the name with `covey adopt`, give the compose file with `--file`, or \
             export missing variables in your shell"
        )));
    };

    let adopted = plan.agents.iter().find(|agent| agent.adoption.is_some());
    let Some(name) = adopted.map(|agent| agent.spec.name.clone()) else {
        return Err(CliError::Failed(format!(
            "{stack} cannot be adopted. If Covey already has an agent with that name, add \
             `--prefix`. If the stack has no containers or volumes on this computer, use `covey \
             apply`"
        )));
    };

    let prune = false;
    let description = text::describe_comparison(&plan, &comparison, prune);
    if args.consent.dry_run || !out.json {
        let json = json!({ "plan": plan.without_secrets(), "comparison": comparison });
        out.result(&json, || description);
    }
    if !may_proceed(out, &args.consent, &comparison.obstacles, &format!("Adopt {stack}?"))? {
        return Ok(());
    }

    let request = StartImport { plan, replace: None, remove: None };
    super::apply(client, out, &request, comparison.steps.len()).await?;
    out.note(&format!("Covey runs {name} now; `covey release` hands it back to Compose"));
    Ok(())
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let found = client.request(&ListFoundStacks {}).await?;
    let names = crate::node::names(client).await?;
    let rows: Vec<_> = found.stacks.iter().map(|stack| stack_row(stack, &names)).collect();

    if rows.is_empty() {
        out.result(&found, || "Covey found no Docker Compose stacks.".to_owned());
    } else {
        out.result(&found, || table(&["STACK", "COMPUTER", "CONTAINERS", "FILE"], &rows));
        out.note("to adopt one, run `covey adopt STACK` on its computer");
    }

    if let Some(error) = &found.error {
        out.note(error);
    }
    Ok(())
}

fn stack_row(stack: &FoundStack, names: &NodeNameTable) -> Vec<String> {
    let state = match (stack.running, stack.containers) {
        (_, 0) => "only volumes".to_owned(),
        (0, _) => "stopped".to_owned(),
        (running, all) => format!("{running} of {all} running"),
    };
    let file = stack.file.as_deref().unwrap_or("-").to_owned();

    vec![stack.name.clone(), names.of(stack.node), state, file]
}

/// Asks the node for the plan of an adoption.
///
/// The node lacks the variables of the user's shell, and may be unable to read the user's files.
/// The request is therefore repeated with whatever was missing, until there is nothing to add.
async fn request_plan(client: &Client, stack: &str, args: &AdoptArgs) -> CliResult<ImportPreview> {
    let file = args
        .file
        .as_deref()
        .map(path::absolute)
        .transpose()
        .map_err(|source| CliError::Io { what: "find the compose file", source })?;
    let mut request = PlanImport {
        path: file.map(|file| file.display().to_string()).unwrap_or_default(),
        stack: Some(stack.to_owned()),
        prefix: args.prefix.clone(),
        mounts: Some(args.mount.iter().cloned().collect()),
        ..PlanImport::default()
    };

    loop {
        let preview = client.request_within(&request, MAX_TIMEOUT).await?;
        let sent = request.clone();

        // Add the missing variables that our environment has.
        let mut unset = preview.plan.as_ref().map(unset_variables).unwrap_or_default();
        if let Some(error) = &preview.error {
            unset.extend(error.variables.clone());
        }
        for name in unset {
            if let Ok(value) = env::var(&name) {
                request.variables.get_or_insert_default().insert(name, value);
            }
        }

        // Add the contents of the file that the node could not read.
        if let Some(error) = &preview.error
            && let Some(path) = &error.unreadable
            && path.is_file()
            && let Ok(text) = fs::read_to_string(path)
        {
            request
                .files
                .get_or_insert_default()
                .entry(path.display().to_string())
                .or_insert(text);
        }

        if request == sent {
            return Ok(preview);
        }
    }
}

/// Returns the variables that the compose file uses, but for which the node had no value.
fn unset_variables(plan: &ImportPlan) -> Vec<String> {
    let mut names = Vec::new();
    for note in &plan.notes.0 {
        if let Some(ImportNeed::Variable { name }) = &note.need {
            names.push(name.clone());
        }
    }
    names
}

/// Describes the adoption of a planned stack; returns `None` if `agent` is not being adopted.
pub(super) fn describe(agent: &ImportedAgent) -> Option<String> {
    let adoption = agent.adoption.as_ref()?;
    let procedure = if adoption.is_running {
        "  Covey takes a snapshot, and then restarts the stack once, on the same images and files."
    } else {
        "  The stack does not run now. Covey starts it on its existing data."
    };

    let mut lines = vec![format!("Adoption of {}:", agent.spec.name), procedure.to_owned()];
    lines.extend(ADOPTION_ADVICE.map(|sentence| format!("  {sentence}")));
    lines.extend(adoption.differences.iter().map(|sentence| format!("  {sentence}")));

    for (service, files) in &adoption.written_files {
        lines.push(format!(
            "  {service} starts without these files outside of its volumes; its old container \
             keeps them for a week:"
        ));
        lines.extend(files.paths.iter().map(|path| format!("    {path}")));
        if files.total > files.paths.len() {
            lines.push(format!("    and {} more", files.total - files.paths.len()));
        }
    }

    Some(lines.join("\n"))
}

/// Releases a stack after consent.
pub(crate) async fn release(client: &Client, out: &Out, args: &ReleaseArgs) -> CliResult<()> {
    let name = &args.name;
    let preview = client
        .request_within(&PreviewRelease { name: name.clone() }, MAX_TIMEOUT)
        .await?;

    if args.consent.dry_run || (!out.json && preview.obstacles.is_empty()) {
        out.result(&preview, || describe_release(args, &preview));
    }
    if !may_proceed(out, &args.consent, &preview.obstacles, &format!("Release {name}?"))? {
        return Ok(());
    }

    // If the stack was changed while Covey ran it, the user's compose files need those changes too.
    let write_files = !args.keep_files && !preview.diffs.is_empty();
    let request = ReleaseStack { name: name.clone(), write_files };
    let work = client.request_within(&request, MAX_TIMEOUT);
    let outcome = with_progress(client, out, &[name], work).await?;
    if let Some(error) = outcome.error {
        return Err(CliError::Failed(error));
    }

    let text = format!("{name} is released, and stopped. Start it with:\n  {}", preview.command);
    out.result(&preview, || text);
    if write_files {
        out.note("any old files are kept as NAME.before-release-TIME, and may contain passwords");
    }
    out.note("you may remove any stopped containers with `before-covey` in their names");
    Ok(())
}

fn describe_release(args: &ReleaseArgs, preview: &ReleasePreview) -> String {
    let mut lines = vec![format!(
        "Covey stops {}, and leaves its data and images ready for `docker compose up`.",
        args.name
    )];
    lines.extend(preview.notes.iter().cloned());

    if !preview.diffs.is_empty() {
        let heading = if args.keep_files {
            "Your files won't get these changes, so Compose may run old software on newer data:"
        } else {
            "Your files get these changes, with a backup of each, unless you add `--keep-files`:"
        };
        lines.push(heading.to_owned());
        lines.extend(
            text::diff_lines(&preview.diffs)
                .iter()
                .map(|line| format!("  {line}")),
        );
    }
    if args.consent.dry_run {
        lines.extend(
            preview
                .obstacles
                .iter()
                .map(|text| format!("Cannot be released: {text}")),
        );
    }

    lines.join("\n")
}

/// Returns whether to carry out the plan. Asks `question` unless `--yes` or `--dry-run` is given.
fn may_proceed(
    out: &Out,
    consent: &ImportConsent,
    obstacles: &[String],
    question: &str,
) -> CliResult<bool> {
    if consent.dry_run {
        return Ok(false);
    }
    if !obstacles.is_empty() {
        return Err(CliError::Failed(obstacles.join("; ")));
    }
    if !consent.yes && (out.json || !io::stdin().is_terminal()) {
        let text =
            "nothing was changed; add `--yes` to go ahead, or `--dry-run` to only see the plan";
        return Err(CliError::Usage(text.to_owned()));
    }

    let agrees = consent.yes || out.confirm(question);
    if !agrees {
        out.note("nothing was changed");
    }
    Ok(agrees)
}

/// Waits for `work`, and meanwhile prints the progress of `stacks`: a line for each new step, and
/// a line for every ten percent while data is copied.
pub(super) async fn with_progress<T>(
    client: &Client,
    out: &Out,
    stacks: &[&Name],
    work: impl Future<Output = T>,
) -> T {
    let report = async {
        // The step and tenth that were last printed for each stack, so that no line is repeated.
        let mut shown = BTreeMap::new();
        let mut waits = BTreeMap::<Name, WaitText>::new();
        loop {
            sleep(PROGRESS_INTERVAL).await;
            // Progress is only informative, so a failed request must not end the work.
            let reports = client.request(&GetStackProgress {}).await.unwrap_or_default();

            for agent in client.request(&ListAgents {}).await.unwrap_or_default() {
                if let Some(wait) = &agent.wait
                    && stacks.contains(&agent.replica_of.as_ref().unwrap_or(&agent.id))
                {
                    waits.entry(agent.id.clone()).or_default().print(out, wait);
                }
            }

            for progress in reports.iter().filter(|progress| stacks.contains(&&progress.name)) {
                let tenths = progress.bytes.and_then(|(done, all)| (done * 10).checked_div(all));
                let position = (progress.step, tenths);
                let previous = shown.insert(progress.name.clone(), position);
                if previous == Some(position) {
                    continue;
                }

                let amount = match progress.bytes {
                    Some((done, all)) => format!(": {} of {}", size(done), size(all)),
                    None => String::new(),
                };
                out.note(&format!("{}{amount} ...", progress.text));
                if tenths == Some(0) {
                    out.note(&format!("to cancel, run `covey stack cancel {}`", progress.name));
                }
            }
        }
    };

    tokio::select! {
        result = work => result,
        never = report => never,
    }
}
