//! Implements `covey adopt`.
//!
//! A stack is a set of containers that a compose file describes. Adoption takes over a stack that
//! Docker Compose has run, together with its data, and makes it an agent. The command shows
//! its plan first, and asks for consent. The module `batch` does that for several stacks at once.

use std::{
    collections::{BTreeMap, BTreeSet},
    env, fs,
    io::{self, IsTerminal as _},
    path::{self, Path},
    time::Duration,
};

use covey_adoption::{
    FoundStack, GetStackProgress, ImportPreview, ListFoundStacks, PlanImport, StartImport,
};
use covey_import::{Adoption, ImportedAgent};
use covey_node::control::{GetStatus, ListAgents};
use covey_types::Name;
use serde_json::json;
use tokio::time::sleep;

use super::{batch, text};
use crate::{
    CliError, CliResult,
    args::{AdoptArgs, ImportConsent},
    client::{Client, MAX_TIMEOUT},
    find_node,
    out::{Out, table},
    text::{NodeNameTable, size},
    wait::WaitText,
};

/// Interval at which the progress is read; most steps take about a second.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(400);

/// Advice on what the user has to do differently once Covey runs the stack.
const ADOPTION_ADVICE: [&str; 5] = [
    "A failover usually loses under 10 seconds of changes, and at most 60. A large, busy database can raise that: see `covey node what-if`.",
    "After a reboot, the stack starts only when Covey does: see `covey autostart --help`.",
    "After the adoption, use `covey apply` instead of `docker compose up`, which can take the stack down.",
    "In scripts, replace `docker exec`, which fails during a snapshot, with `covey exec STACK --service SERVICE -- COMMAND`.",
    "Replace `docker compose stop` and `start`, which can leave a service off, with `covey stop STACK` and `covey start STACK`.",
];

/// Adopts stacks after consent. Without a selection, lists the stacks that Compose runs.
pub(crate) async fn adopt(client: &Client, out: &Out, args: &AdoptArgs) -> CliResult<()> {
    let client = &client_for_stacks(client, args).await?;
    let stack = match args.stacks.as_slice() {
        [] if !args.all => return list(client, out).await,
        [stack] => stack,
        _ => return batch::adopt(client, out, args).await,
    };
    if let Some(file) = &args.file {
        client.check_path(file)?;
    }

    let preview = request_plan(client, stack, args).await?;
    let (Some(plan), Some(comparison)) = (preview.plan, preview.comparison) else {
        let cause = preview.error.map(|error| error.message).unwrap_or_default();
        let variables = match client.managed_node() {
            Some(_) => "add missing variables to its `.env`",
            None => "export missing variables in your shell",
        };
        return Err(CliError::Failed(format!(
            "{cause}; check the name with `covey adopt`, give the compose file with `--file`, or \
             {variables}"
        )));
    };

    let Some(name) = plan.adopted_stack().map(|agent| agent.spec.name.clone()) else {
        return Err(CliError::Failed(format!(
            "{stack} cannot be adopted. If Covey already has an agent with that name, add \
             `--prefix`. If the stack has no containers or volumes on {}, use `covey apply`",
            client.computer()
        )));
    };

    let prune = false;
    let description = text::describe_comparison(&plan, &comparison, prune);
    if args.consent.dry_run || !out.json {
        let json = json!({ "plan": plan.without_secrets(), "comparison": comparison });
        out.result(&json, || description);
    }
    if !may_proceed(out, &args.consent, &comparison.obstacles, &question("Adopt", stack, client))? {
        return Ok(());
    }

    let request = StartImport { plan, replace: None, remove: None };
    super::apply(client, out, &request, comparison.steps.len()).await?;
    out.note(&format!("Covey runs {name} now; `covey release` hands it back to Compose"));
    Ok(())
}

/// Returns a client for the computer of the stacks: the chosen one, or else the one that has them.
/// This computer takes precedence.
async fn client_for_stacks(client: &Client, args: &AdoptArgs) -> CliResult<Client> {
    if args.computer.is_chosen() || args.stacks.is_empty() || args.file.is_some() {
        return args.computer.direct(client).await;
    }

    let me = client.request(&GetStatus {}).await?.node;
    let found = client.request(&ListFoundStacks {}).await?.stacks;
    let mut computers = BTreeSet::new();
    for name in &args.stacks {
        let owners: Vec<_> = found
            .iter()
            .filter(|stack| stack.name == *name)
            .map(|stack| stack.node)
            .collect();
        computers.extend(if owners.contains(&me) { vec![me] } else { owners });
    }

    match Vec::from_iter(computers).as_slice() {
        [] => Ok(client.clone()),
        [computer] => find_node::client_on(client, &computer.to_string()).await,
        _ => Err(CliError::Usage(
            "several computers have stacks with these names; choose one with `--on COMPUTER`. \
             `covey adopt` lists them"
                .to_owned(),
        )),
    }
}

/// Returns the question before a change, such as "Adopt wiki on attic?".
pub(super) fn question(verb: &str, stacks: &str, client: &Client) -> String {
    match client.managed_node() {
        Some(_) => format!("{verb} {stacks} on {}?", client.computer()),
        None => format!("{verb} {stacks}?"),
    }
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let mut found = client.request(&ListFoundStacks {}).await?;
    if let Some(node) = client.managed_node() {
        found.stacks.retain(|stack| stack.node == node);
    }
    let names = crate::node::names(client).await?;
    let rows: Vec<_> = found.stacks.iter().map(|stack| stack_row(stack, &names)).collect();

    if rows.is_empty() {
        out.result(&found, || "Covey found no Docker Compose stacks.".to_owned());
    } else {
        out.result(&found, || table(&["STACK", "COMPUTER", "CONTAINERS", "FILE"], &rows));
        out.note("to adopt them, run `covey adopt STACK` or `covey adopt --all --on COMPUTER`");
    }

    // A desktop without Docker needs no remark while other computers have stacks.
    if let Some(error) = &found.error
        && (rows.is_empty() || error.contains("may not use Docker"))
    {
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
        if !may_supply(client) {
            return Ok(preview);
        }
        let sent = request.clone();

        if let Some(plan) = &preview.plan {
            supply_variables(plan.unset_variables(), &mut request.variables);
        }
        if let Some(error) = &preview.error {
            supply_variables(error.variables.iter().map(String::as_str), &mut request.variables);
        }
        if let Some(path) = preview.error.as_ref().and_then(|error| error.unreadable.as_ref()) {
            supply_file(path, &mut request.files);
        }

        if request == sent {
            return Ok(preview);
        }
    }
}

/// Returns `true` if the node may ask for our variables and files. Another computer may not, because
/// it could name any of them, such as an SSH key.
pub(super) fn may_supply(client: &Client) -> bool {
    client.managed_node().is_none()
}

/// Adds those of the variables `names` that our environment has.
pub(super) fn supply_variables<'a>(
    names: impl IntoIterator<Item = &'a str>,
    variables: &mut Option<BTreeMap<String, String>>,
) {
    for name in names {
        if let Ok(value) = env::var(name) {
            variables.get_or_insert_default().insert(name.to_owned(), value);
        }
    }
}

/// Adds the contents of a file that the node could not read, if we can.
pub(super) fn supply_file(path: &Path, files: &mut Option<BTreeMap<String, String>>) {
    if path.is_file()
        && let Ok(text) = fs::read_to_string(path)
    {
        files
            .get_or_insert_default()
            .entry(path.display().to_string())
            .or_insert(text);
    }
}

/// Describes the adoptions among planned `agents`; returns `None` if there is none.
pub(super) fn describe(agents: &[ImportedAgent]) -> Option<String> {
    let mut names = Vec::new();
    let mut details = Vec::new();
    let mut is_any_running = false;
    for agent in agents {
        let Some(adoption) = &agent.adoption else { continue };

        names.push(agent.spec.name.as_str());
        details.push((&agent.spec.name, describe_details(adoption)));
        is_any_running |= adoption.is_running;
    }

    let procedure = match names.len() {
        0 => return None,
        1 => {
            "  Covey takes a snapshot, and then restarts the stack once, on the same images and files."
        }
        _ => {
            "  In this order, Covey takes a snapshot of each stack, and restarts it once, on the same images and files."
        }
    };
    let mut lines = vec![format!("Adoption of {}:", names.join(", "))];
    if is_any_running {
        lines.push(procedure.to_owned());
    }
    lines.extend(ADOPTION_ADVICE.map(|sentence| format!("  {sentence}")));

    for (name, details) in details {
        let indent = if names.len() > 1 && !details.is_empty() {
            lines.push(format!("  {name}:"));
            "    "
        } else {
            "  "
        };
        lines.extend(details.iter().map(|line| format!("{indent}{line}")));
    }

    Some(lines.join("\n"))
}

/// Returns the lines on what is particular to one adoption.
fn describe_details(adoption: &Adoption) -> Vec<String> {
    let mut lines = Vec::new();
    if !adoption.is_running {
        lines.push("The stack does not run now. Covey starts it on its existing data.".to_owned());
    }
    lines.extend_from_slice(&adoption.new_ports);
    lines.extend_from_slice(&adoption.differences);

    for (service, files) in &adoption.written_files {
        lines.push(format!(
            "{service} starts without these files outside of its volumes; its old container \
             keeps them for a week:"
        ));
        lines.extend(files.paths.iter().map(|path| format!("  {path}")));
        if files.total > files.paths.len() {
            lines.push(format!("  and {} more", files.total - files.paths.len()));
        }
    }

    lines
}

/// Returns whether to carry out the plan. Asks `question` unless `--yes` or `--dry-run` is given.
pub(super) fn may_proceed(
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
                let heading = heading(stacks, &progress.name);
                out.note(&format!("{heading}{}{amount} ...", progress.text));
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

/// Returns the start of a line of progress, such as `wiki (2 of 5): `; empty for a single stack.
fn heading(stacks: &[&Name], name: &Name) -> String {
    match stacks.iter().position(|stack| *stack == name) {
        Some(index) if stacks.len() > 1 => format!("{name} ({} of {}): ", index + 1, stacks.len()),
        _ => String::new(),
    }
}
