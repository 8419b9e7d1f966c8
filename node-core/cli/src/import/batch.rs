//! Implements `covey adopt` for several stacks, and `covey release`.
//!
//! A *batch* has one plan and one confirmation. The node then handles one stack after another, and
//! goes on after a failure. Stacks with an obstacle are *left out*. The command fails at its end if
//! any stack was left out or has failed, so that a script notices.

use std::time::Duration;

use covey_adoption::{
    AdoptStacks, AdoptionsPreview, ConfirmedRelease, ListFoundStacks, PreviewAdoptions,
    PreviewRelease, ReleasePreview, ReleaseStacks, StackOutcome,
};
use covey_import::{ImportPlan, ImportScope};
use covey_node::control::GetStatus;
use covey_types::Name;
use serde_json::json;

use super::{
    adopt::{may_proceed, may_supply, question, supply_file, supply_variables, with_progress},
    text,
};
use crate::{
    CliError, CliResult,
    args::{AdoptArgs, ReleaseArgs},
    client::{Client, MAX_TIMEOUT},
    out::{Out, clean},
};

/// Stack that a batch leaves out.
struct LeftOut<'a> {
    name: &'a str,
    obstacles: &'a [String],
}

impl LeftOut<'_> {
    fn line(&self) -> String {
        clean(&format!("{}: {}", self.name, self.obstacles.join("; ")))
    }
}

/// Adopts the named stacks, or all that run on this computer, after consent.
pub(super) async fn adopt(client: &Client, out: &Out, args: &AdoptArgs) -> CliResult<()> {
    if args.file.is_some() || args.prefix.is_some() {
        let text = "`--file` and `--prefix` are for a single stack; adopt that stack by itself";
        return Err(CliError::Usage(text.to_owned()));
    }

    let stacks = if args.all {
        running_stacks(client, out).await?
    } else {
        args.stacks.clone()
    };
    if stacks.is_empty() {
        out.done(&format!("Docker Compose runs no stacks on {}.", client.computer()));
        return Ok(());
    }

    let mut preview = request_plans(client, out, stacks, args).await?;
    let mut plans = Vec::new();
    for stack in &mut preview.stacks {
        if stack.obstacles.is_empty() {
            plans.extend(stack.plan.clone());
        }
        stack.plan = stack.plan.as_ref().map(ImportPlan::without_secrets);
    }
    let left_out: Vec<_> = preview
        .stacks
        .iter()
        .filter(|stack| !stack.obstacles.is_empty())
        .map(|stack| LeftOut { name: &stack.stack, obstacles: &stack.obstacles })
        .collect();

    if args.consent.dry_run || (!out.json && !plans.is_empty()) {
        out.result(&preview, || describe_adoptions(&plans, &preview, &left_out));
    }
    let request = AdoptStacks { plans };
    let adopted = request.plans.iter().filter_map(ImportPlan::adopted_stack);
    let names: Vec<&Name> = adopted.map(|agent| &agent.spec.name).collect();
    let question = question("Adopt", &subject(&names), client);
    if !may_proceed(out, &args.consent, &refusals(&names, &left_out), &question)? {
        return Ok(());
    }

    out.note("adopting; Covey continues even if you press Ctrl-C ...");
    let work = client.request_within(&request, timeout_for(&names));
    let outcomes = Box::pin(with_progress(client, out, &names, work)).await?;

    out.result(&json!({ "preview": preview, "outcomes": outcomes }), || {
        describe_outcomes(&outcomes)
    });
    if outcomes.iter().any(|outcome| outcome.error.is_none()) {
        out.note("`covey release` hands stacks back to Compose");
    }
    check_complete(&outcomes, &left_out, "adopted")
}

/// Returns the stacks that Compose runs on the computer. Stopped ones are not included, because an
/// adoption would start them.
async fn running_stacks(client: &Client, out: &Out) -> CliResult<Vec<String>> {
    let found = client.request(&ListFoundStacks {}).await?;
    let computer = match client.managed_node() {
        Some(node) => node,
        None => client.request(&GetStatus {}).await?.node,
    };
    if !found.engines.contains(&computer) {
        let error = found.error.filter(|_| client.managed_node().is_none());
        let cause =
            error.unwrap_or_else(|| format!("Docker doesn't answer on {}", client.computer()));
        let advice = if found.stacks.is_empty() {
            ""
        } else {
            ". For the stacks of another computer, add `--on COMPUTER`"
        };
        return Err(CliError::Failed(format!("{cause}{advice}")));
    }

    let mut running = Vec::new();
    let mut stopped = Vec::new();
    for stack in found.stacks.into_iter().filter(|stack| stack.node == computer) {
        if stack.running > 0 {
            running.push(stack.name);
        } else {
            stopped.push(stack.name);
        }
    }

    if !stopped.is_empty() {
        out.note(&format!("stopped stacks are adopted only by name: {}", stopped.join(", ")));
    }
    Ok(running)
}

/// Asks the node for the plans, and repeats that with the variables and files that it lacked.
async fn request_plans(
    client: &Client,
    out: &Out,
    stacks: Vec<String>,
    args: &AdoptArgs,
) -> CliResult<AdoptionsPreview> {
    out.note("reading the stacks and measuring their folders ...");
    let mounts = Some(args.mount.iter().cloned().collect());
    let mut request = PreviewAdoptions { stacks, mounts, ..PreviewAdoptions::default() };

    loop {
        let preview = client.request_within(&request, MAX_TIMEOUT).await?;
        let sent = request.clone();
        for stack in preview.stacks.iter().filter(|_| may_supply(client)) {
            supply_variables(stack.variables.iter().map(String::as_str), &mut request.variables);
            if let Some(path) = &stack.unreadable {
                supply_file(path, &mut request.files);
            }
        }

        if request == sent {
            check_mount_choices(args, &preview)?;
            return Ok(preview);
        }
    }
}

/// Refuses a `--mount` that applies to no stack. After a typing error, the folder that was meant
/// would get a class that the user doesn't want.
fn check_mount_choices(args: &AdoptArgs, preview: &AdoptionsPreview) -> CliResult<()> {
    for (source, _) in &args.mount {
        let is_mounted = preview
            .stacks
            .iter()
            .filter_map(|stack| stack.plan.as_ref())
            .flat_map(|plan| &plan.agents)
            .any(|agent| agent.mount_choices.contains_key(source));
        if !is_mounted {
            return Err(CliError::Usage(format!(
                "none of these stacks mounts {source}; `--dry-run` without `--mount` lists their \
                 mounts"
            )));
        }
    }

    Ok(())
}

/// Describes `plans` as one plan, so that each piece of advice appears once.
fn describe_adoptions(
    plans: &[ImportPlan],
    preview: &AdoptionsPreview,
    left_out: &[LeftOut<'_>],
) -> String {
    let merged = ImportPlan {
        agents: plans.iter().flat_map(|plan| plan.agents.clone()).collect(),
        schedules: plans.iter().flat_map(|plan| plan.schedules.clone()).collect(),
        scope: ImportScope::Listed,
        notes: preview.notes.clone(),
    };

    let mut parts = Vec::new();
    if !plans.is_empty() {
        parts.push(text::describe(&merged));
    }
    if let Some(outlook) = &preview.outlook {
        let mut lines = vec![outlook.clone()];
        for (name, reason) in &preview.without_failover {
            lines.push(clean(&format!("  {name} can't: {reason}")));
        }
        parts.push(lines.join("\n"));
    }
    parts.extend(describe_left_out(left_out, "adopted"));
    parts.join("\n\n")
}

/// Releases the named stacks, or all whose files are on this computer, after consent.
pub(super) async fn release(client: &Client, out: &Out, args: &ReleaseArgs) -> CliResult<()> {
    let client = &args.computer.direct(client).await?;
    let names = if args.all { None } else { Some(args.names.clone()) };
    let previews = client.request_within(&PreviewRelease { names }, MAX_TIMEOUT).await?;
    if previews.is_empty() {
        out.done(&format!("Covey has no stacks whose files are on {}.", client.computer()));
        return Ok(());
    }

    let (ready, blocked): (Vec<_>, Vec<_>) =
        previews.iter().partition(|preview| preview.obstacles.is_empty());
    let left_out: Vec<_> = blocked
        .iter()
        .map(|preview| LeftOut { name: preview.name.as_str(), obstacles: &preview.obstacles })
        .collect();
    if args.consent.dry_run || (!out.json && !ready.is_empty()) {
        out.result(&previews, || describe_releases(args, &ready, &left_out));
    }

    let names: Vec<&Name> = ready.iter().map(|preview| &preview.name).collect();
    let question = question("Release", &subject(&names), client);
    if !may_proceed(out, &args.consent, &refusals(&names, &left_out), &question)? {
        return Ok(());
    }

    // If a stack was changed while Covey ran it, the user's compose files need those changes too.
    let write_files = !args.keep_files && ready.iter().any(|preview| !preview.diffs.is_empty());
    let stacks = ready
        .iter()
        .map(|preview| ConfirmedRelease {
            name: preview.name.clone(),
            diffs: preview.diffs.clone(),
        })
        .collect();
    let request = ReleaseStacks { stacks, write_files };
    let work = client.request_within(&request, timeout_for(&names));
    let outcomes = Box::pin(with_progress(client, out, &names, work)).await?;

    if let Some(text) = describe_start(&ready, &outcomes) {
        out.result(&json!({ "previews": previews, "outcomes": outcomes }), || text);
        if write_files {
            out.note(
                "any old files are kept as NAME.before-release-TIME, and may contain passwords",
            );
        }
        out.note("you may remove any stopped containers with `before-covey` in their names");
    }
    check_complete(&outcomes, &left_out, "released")
}

fn describe_releases(
    args: &ReleaseArgs,
    ready: &[&ReleasePreview],
    left_out: &[LeftOut<'_>],
) -> String {
    let names: Vec<&str> = ready.iter().map(|preview| preview.name.as_str()).collect();
    let mut lines = Vec::new();
    match names.as_slice() {
        [] => {}
        [name] => lines.push(format!(
            "Covey stops {name}, and leaves its data and images ready for `docker compose up`."
        )),
        _ => lines.push(format!(
            "Covey stops these stacks in this order, and leaves their data and images ready for \
             `docker compose up`: {}.\nEach stays down until you start it with Compose.",
            names.join(", ")
        )),
    }

    let label = |preview: &ReleasePreview| match ready {
        [_] => String::new(),
        _ => format!("{}: ", preview.name),
    };
    for preview in ready {
        lines.extend(preview.notes.iter().map(|note| label(preview) + note));
    }

    if ready.iter().any(|preview| !preview.diffs.is_empty()) {
        let heading = if args.keep_files {
            "Your files won't get these changes, so Compose may run old software on newer data:"
        } else {
            "Your files get these changes, with a backup of each, unless you add `--keep-files`:"
        };
        lines.push(heading.to_owned());
    }
    for preview in ready {
        let diff_lines = text::diff_lines(&preview.diffs);
        lines.extend(diff_lines.iter().map(|line| format!("  {}{line}", label(preview))));
    }

    lines.extend(describe_left_out(left_out, "released"));
    lines.join("\n")
}

/// Lists the commands that start the released stacks; `None` if no stack was released.
fn describe_start(ready: &[&ReleasePreview], outcomes: &[StackOutcome]) -> Option<String> {
    // A stack is released before the stacks that it uses, so it has to start after them.
    let released: Vec<&ReleasePreview> = ready
        .iter()
        .zip(outcomes)
        .filter(|(_, outcome)| outcome.error.is_none())
        .map(|(preview, _)| *preview)
        .rev()
        .collect();

    let mut lines = vec![match released.as_slice() {
        [] => return None,
        [preview] => format!("{} is released, and stopped. Start it with:", preview.name),
        _ => format!("{} stacks are released, and stopped. Start them with:", released.len()),
    }];
    lines.extend(released.iter().map(|preview| format!("  {}", preview.command)));
    Some(lines.join("\n"))
}

/// Lists the stacks that cannot be `adopted` or `released`; `None` if there are none.
fn describe_left_out(left_out: &[LeftOut<'_>], participle: &str) -> Option<String> {
    if left_out.is_empty() {
        return None;
    }

    let mut lines = vec![format!("Cannot be {participle}:")];
    lines.extend(left_out.iter().map(|stack| format!("  {}", stack.line())));
    Some(lines.join("\n"))
}

fn describe_outcomes(outcomes: &[StackOutcome]) -> String {
    let mut lines = Vec::new();
    for StackOutcome { name, error } in outcomes {
        let result = if error.is_some() { "failed" } else { "adopted" };
        lines.push(format!("{name}: {result}"));
    }
    lines.join("\n")
}

/// Returns the reasons against the whole batch, which has none as long as one stack is `ready`.
fn refusals(ready: &[&Name], left_out: &[LeftOut<'_>]) -> Vec<String> {
    if !ready.is_empty() {
        return Vec::new();
    }

    let lines: Vec<String> = left_out.iter().map(LeftOut::line).collect();
    vec![lines.join("\n")]
}

/// Fails with the reason for each stack that has failed or was left out.
fn check_complete(
    outcomes: &[StackOutcome],
    left_out: &[LeftOut<'_>],
    participle: &str,
) -> CliResult<()> {
    let total = outcomes.len() + left_out.len();
    let mut lines = Vec::new();
    for StackOutcome { name, error } in outcomes {
        match error {
            Some(error) if total == 1 => return Err(CliError::Failed(error.clone())),
            Some(error) if error.starts_with(&format!("{name} ")) => {
                lines.push(format!("  {error}"));
            }
            Some(error) => lines.push(format!("  {name}: {error}")),
            None => {}
        }
    }
    lines.extend(left_out.iter().map(|stack| format!("  {}", stack.line())));

    if lines.is_empty() {
        return Ok(());
    }
    let verb = if lines.len() == 1 { "was" } else { "were" };
    Err(CliError::Failed(format!(
        "{} of {total} stacks {verb} not {participle}:\n{}",
        lines.len(),
        lines.join("\n")
    )))
}

/// Returns the name of a single stack, or else the number of stacks.
fn subject(names: &[&Name]) -> String {
    match names {
        [name] => name.to_string(),
        _ => format!("{} stacks", names.len()),
    }
}

/// Gives each stack as much time as it would have alone.
fn timeout_for(names: &[&Name]) -> Duration {
    MAX_TIMEOUT.saturating_mul(u32::try_from(names.len()).unwrap_or(u32::MAX))
}
