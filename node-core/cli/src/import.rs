//! Implements `covey import`: turns compose files, Procfiles, the MCP servers of assistants and running
//! model servers into agents.

mod assistant;
mod compose;
mod plan;
mod procfile;
mod running;
mod start;
#[cfg(test)]
mod tests;
mod variables;
pub(super) mod yaml;

use std::{
    collections::BTreeMap,
    env,
    ffi::OsStr,
    fs,
    io::{self, ErrorKind, IsTerminal as _},
    path::{Path, PathBuf},
};

use covey_types::Name;

use super::{
    CliError, CliResult,
    args::{ImportArgs, NodeSelector},
    out::Out,
};
use plan::ImportPlan;

/// File to import, with its context.
#[derive(Debug)]
struct ImportSource<'a> {
    text: String,
    /// Absolute path of the folder with the file.
    folder: PathBuf,
    /// Contents of the file `.env` in this folder; empty without the file.
    dot_env: String,
    environment: BTreeMap<String, String>,
    prefix: Option<&'a Name>,
    /// Profiles of services to include.
    profiles: &'a [String],
}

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
        out.result(&plan, || plan.text());
        return Ok(());
    }
    let client = selector.client()?;
    if !out.json {
        out.line(&plan.text());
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
    let with_file_name = |error: &dyn std::fmt::Display| format!("{}: {error}", file.display());
    let text = fs::read_to_string(file).map_err(|error| with_file_name(&error))?;
    let path = file.canonicalize().map_err(|error| with_file_name(&error))?;
    let folder = path.parent().unwrap_or(Path::new("/")).to_owned();
    let dot_env = match fs::read_to_string(folder.join(".env")) {
        Err(error) if error.kind() == ErrorKind::NotFound => String::new(),
        result => result.map_err(|error| format!("{}: {error}", folder.join(".env").display()))?,
    };
    let prefix = args.prefix.as_ref();
    let profiles = args.with_profile.as_slice();
    let source = ImportSource { text, folder, dot_env, environment, prefix, profiles };
    let is_procfile = path.file_stem() == Some(OsStr::new("Procfile"));
    let plan = match path.extension().and_then(OsStr::to_str) {
        _ if is_procfile => procfile::plan(&source),
        Some("yaml" | "yml") => compose::plan(&source),
        Some("json") => assistant::plan(&source),
        _ => {
            Err("expected a compose file ending in `.yaml` or `.yml`, a Procfile, or the `.json` \
                  file of an assistant"
                .to_owned())
        }
    };
    plan.map_err(|error| with_file_name(&error))
}
