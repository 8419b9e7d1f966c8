//! Implements `covey import`: turns compose files, Procfiles, the MCP servers of assistants and running
//! model servers into agents.

mod running;
mod start;
#[cfg(test)]
mod tests;
mod text;

use std::{
    collections::BTreeMap,
    env,
    io::{self, IsTerminal as _},
    path::Path,
};

use covey_import::{ImportOptions, ImportPlan};

use super::{
    CliError, CliResult,
    args::{ImportArgs, NodeSelector},
    out::Out,
};

/// Error message for a file from which no agent can be made.
const NO_SERVICE_MESSAGE: &str = "the file has no service that can be an agent";

/// Shows the plan, and starts the agents after consent.
pub(super) async fn run(selector: &NodeSelector, out: &Out, args: &ImportArgs) -> CliResult<()> {
    let environment = env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect();
    let plan = match &args.file {
        Some(file) => plan_from_file(file, args, environment).map_err(CliError::Usage)?,
        None => running::plan(&selector.client()?).await?,
    };
    if args.consent.plan {
        out.result(&plan.without_secrets(), || text::describe(&plan));
        return Ok(());
    }
    let client = selector.client()?;
    if !out.json {
        out.line(&text::describe(&plan));
    }
    if plan.agents.is_empty() {
        let reason = if args.running { running::NO_SERVER_MESSAGE } else { NO_SERVICE_MESSAGE };
        return Err(CliError::Failed(reason.to_owned()));
    }
    start::check(&client, &plan, args.replace).await?;
    if !args.consent.yes {
        if out.json || !io::stdin().is_terminal() {
            let text = "add `--yes` to start the agents, or `--plan` to see the plan alone";
            return Err(CliError::Usage(text.to_owned()));
        }
        if !out.confirm(&format!("Start {} agents?", plan.agents.len())) {
            out.note("nothing was started");
            return Ok(());
        }
    }
    start::start(&client, out, &plan, args.replace).await
}

/// Reads the file, and returns its plan.
fn plan_from_file(
    file: &Path,
    args: &ImportArgs,
    environment: BTreeMap<String, String>,
) -> Result<ImportPlan, String> {
    let options = ImportOptions {
        environment,
        prefix: args.prefix.clone(),
        profiles: args.with_profile.clone(),
        plain: args.plain.clone(),
    };
    covey_import::plan_file(file, &options).map_err(|error| error.message)
}
