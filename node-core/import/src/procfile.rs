//! Procfiles: each line becomes an agent that runs a command of the shell.

use std::collections::BTreeMap;

use covey_types::agent::{AgentLimits, AgentSpec, Port, Program, RestartPolicy, Runtime};

use crate::{
    access::{self, VariableOrigins},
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
    let mut variables = Variables::new(source.options.environment.clone(), "")?;
    let env = variables
        .read_file(&source.dot_env, &[].into())
        .map_err(|error| format!(".env: {error}"))?;
    let env: BTreeMap<String, String> = env.into_iter().collect();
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
        let entry = line.split_once(':').filter(|(_, command)| !command.trim().is_empty());
        let (name, command) =
            entry.ok_or_else(|| format!("line {number}: expected `name: command`"))?;
        let name = name.trim();
        let mut env = env.clone();
        if name == WEB && env.remove("PORT").is_some() {
            let note = "PORT is chosen at each start, in place of the one in `.env`";
            notes.add(ImportNoteKind::Changed, Some(name), note.to_owned());
        }
        let sources = env.keys().map(|name| (name.clone(), ".env".to_owned())).collect();
        let number_of_port = stated_port(command);
        let command = ["sh", "-c", command.trim()].map(str::to_owned).to_vec();
        let program = Program { command, env, folder: Some(folder.clone()), ..Program::default() };
        let agent = agent_name(source.options.prefix.as_ref(), name)?;
        let mut spec = AgentSpec::new(agent, Runtime::Program(program));
        spec.limits.memory_mib = AgentLimits::MAX_MEMORY_MIB;
        if name == WEB {
            spec.ports.push(Port { number: number_of_port, ..Port::default() });
            spec.limits.start_ms = SERVER_START_MS;
        }
        if name == RELEASE {
            spec.restart.policy = RestartPolicy::Transient;
        }
        spec.check().map_err(|error| format!("line {number}: {error}"))?;
        let ends_first = name == RELEASE;
        let mut agent = ImportedAgent { ends_first, ..ImportedAgent::new(name.to_owned(), spec) };
        let plain = &source.options.plain;
        let origins = VariableOrigins { references: &variables, sources, plain };
        access::derive(&mut agent, &origins, &mut notes)?;
        agents.push(agent);
    }
    let release = agents.iter().find(|agent| agent.ends_first).map(|agent| agent.spec.name.clone());
    for agent in agents.iter_mut().filter(|agent| !agent.ends_first) {
        agent.after.extend(release.clone());
    }
    let scope = ImportScope::File { origin: source.origin(), namespace: None };
    ImportPlan::new(agents, notes)?.within(scope)
}

/// Returns the port that a command sets for itself, as in `PORT=3000 puma` and `env PORT=3000 puma`.
fn stated_port(command: &str) -> Option<u16> {
    let words = command.split_whitespace().skip_while(|word| *word == "env");
    let mut assignments = words.take_while(|word| word.contains('='));
    assignments.find_map(|word| word.strip_prefix("PORT=")?.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_may_set_its_own_port() {
        let commands = [" env A=1 PORT=3000 puma", "PORT=4000 node", "PORT=$PORT x", "echo PORT=1"];

        assert_eq!(commands.map(stated_port), [Some(3000), Some(4000), None, None]);
    }
}
