//! Procfiles: each line becomes an agent that runs a command of the shell.
//!
//! A line has the form `name: command`. The agents work in the folder of the file, and get the
//! variables of its `.env`. As on Heroku, the names `web` and `release` have a special meaning.

use std::collections::BTreeMap;

use covey_types::agent::{AgentLimits, AgentSpec, Port, Program, RestartPolicy, Runtime};

use crate::{
    access,
    plan::{
        ImportNoteKind, ImportNotes, ImportPlan, ImportScope, ImportedAgent, SERVER_START_MS,
        agent_name,
    },
    source::{ImportSource, needs_folder},
    variables::Variables,
};

/// Name of the process that serves HTTP at the port `PORT`.
const WEB: &str = "web";
/// Name of the process that runs to completion before all others start.
const RELEASE: &str = "release";

/// Returns the plan for a Procfile.
pub(crate) fn plan(source: &ImportSource<'_>) -> Result<ImportPlan, String> {
    if !source.options.profiles.is_empty() {
        return Err("a Procfile has no profiles; leave out `--with-profile`".to_owned());
    }

    // `.env` is read in a second step, because the agents get only its variables, and not the
    // user's whole environment.
    let no_dot_env = "";
    let no_earlier_files = BTreeMap::new();
    let mut variables = Variables::new(source.options.environment.clone(), no_dot_env)?;
    let env = variables
        .read_file(&source.dot_env, &no_earlier_files)
        .map_err(|error| format!(".env: {error}"))?
        .into_iter()
        .collect::<BTreeMap<String, String>>();

    let folder = source.folder.as_ref().ok_or_else(|| needs_folder("the programs"))?;
    let folder = folder.display().to_string();
    let mut notes = ImportNotes::default();
    let note = format!("the agents work in {folder}, and stay on this computer");
    notes.add(ImportNoteKind::Changed, None, note);

    let mut agents = Vec::new();
    for (line, number) in source.text.lines().zip(1..) {
        let line = line.trim_start_matches('\u{feff}').trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let (name, command) = match line.split_once(':') {
            Some((name, command)) if !command.trim().is_empty() => (name.trim(), command.trim()),
            _ => return Err(format!("line {number}: expected `name: command`")),
        };

        let mut env = env.clone();
        if name == WEB && env.remove("PORT").is_some() {
            let note = "PORT is chosen at each start, in place of the one in `.env`";
            notes.add(ImportNoteKind::Changed, Some(name), note.to_owned());
        }

        let spec = process_spec(source, name, command, &folder, env)?;
        spec.check().map_err(|error| format!("line {number}: {error}"))?;

        let ends_first = name == RELEASE;
        let mut agent = ImportedAgent { ends_first, ..ImportedAgent::new(name.to_owned(), spec) };
        access::derive(&mut agent, &access::to_importer(source, &variables))?;
        agents.push(agent);
    }

    // All other processes wait for `release`.
    let release = agents
        .iter()
        .find(|agent| agent.ends_first)
        .map(|agent| agent.spec.name.clone());
    for agent in agents.iter_mut().filter(|agent| !agent.ends_first) {
        agent.after.extend(release.clone());
    }

    let scope = ImportScope::File { origin: source.origin(), namespace: None };
    ImportPlan::new(agents, notes)?.within(scope)
}

/// Returns the specification of the process `name`, which runs `command` in a shell.
fn process_spec(
    source: &ImportSource<'_>,
    name: &str,
    command: &str,
    folder: &str,
    env: BTreeMap<String, String>,
) -> Result<AgentSpec, String> {
    let program = Program {
        command: ["sh", "-c", command].map(str::to_owned).to_vec(),
        env,
        folder: Some(folder.to_owned()),
        ..Program::default()
    };
    let agent = agent_name(source.options.prefix.as_ref(), name)?;
    let mut spec = AgentSpec::new(agent, Runtime::Program(program));
    spec.limits.memory_mib = AgentLimits::MAX_MEMORY_MIB;

    match name {
        WEB => {
            spec.ports
                .push(Port { number: port_in_command(command), ..Port::default() });
            spec.limits.start_ms = SERVER_START_MS;
        }
        RELEASE => spec.restart.policy = RestartPolicy::Transient,
        _ => {}
    }

    Ok(spec)
}

/// Returns the port that a command sets for itself, as in `[env] PORT=3000 puma`.
fn port_in_command(command: &str) -> Option<u16> {
    command
        .split_whitespace()
        .skip_while(|word| *word == "env")
        .take_while(|word| word.contains('='))
        .find_map(|assignment| assignment.strip_prefix("PORT=")?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_may_set_its_own_port() {
        let commands = [" env A=1 PORT=3000 puma", "PORT=4000 node", "PORT=$PORT x", "echo PORT=1"];

        assert_eq!(commands.map(port_in_command), [Some(3000), Some(4000), None, None]);
    }
}
