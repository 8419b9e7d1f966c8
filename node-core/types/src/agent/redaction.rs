//! Specifications without their private parts.
//!
//! Any variable, argument or label may be a password, so all of them are private: only the members
//! that may run or edit an agent get them. The others get a *redacted* specification. It keeps
//! whatever placement reads, because all members have to choose the same computer.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::{Map, Value};

use crate::agent::{
    AgentSpec, Program, Project, ProjectService, Runtime, SpecFile, relative_program,
    requirement::is_command_line,
};

impl AgentSpec {
    /// Returns `true` unless the specification is redacted, or says nothing of how a program starts.
    #[must_use]
    pub fn has_private_parts(&self) -> bool {
        let starts_program = matches!(self.runtime, Runtime::Program(_) | Runtime::Project(_));
        let has_path = self.ports.iter().any(|port| port.health.path.is_some());
        !self.redacted && (starts_program || has_path || !self.probes.is_empty())
    }

    /// Returns the specification without its private parts. It is equal to `self` if there are
    /// none, as in a built-in agent.
    #[must_use]
    pub fn to_redacted(&self) -> Self {
        let mut spec = self.clone();
        match &mut spec.runtime {
            Runtime::Program(program) => redact_program(program),
            Runtime::Project(project) => redact_project(project),
            // The address of an API is validated to hold no key.
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => {}
        }

        spec.probes.clear();
        for path in spec.ports.iter_mut().filter_map(|port| port.health.path.as_mut()) {
            "/".clone_into(path);
        }

        spec.redacted |= self.has_private_parts();
        spec
    }
}

/// Keeps only what tells which computers can start the program: its name, the search path, and the
/// interpreter of a script.
fn redact_program(program: &mut Program) {
    program.env.retain(|name, _| name == "PATH");
    program.command.truncate(1);

    // The id of a tree gives access to its files, among which the program may be.
    let is_in_tree = program.tree.take().is_some();
    program
        .command
        .retain(|name| !is_command_line(name) && (name.starts_with('/') || !is_in_tree));

    let own_path = program
        .command
        .first()
        .map(|name| relative_program(name).unwrap_or(name));
    program.files.retain(|file| Some(file.path.as_str()) == own_path);
    for SpecFile { contents, .. } in &mut program.files {
        *contents = Arc::from(format_mark(contents));
    }
}

/// Returns the beginning of a file by which a system knows how to execute it.
fn format_mark(contents: &[u8]) -> &[u8] {
    const ELF: &[u8] = b"\x7fELF";

    if contents.starts_with(b"#!") {
        contents.split(|byte| *byte == b'\n').next().unwrap_or_default()
    } else if contents.starts_with(ELF) {
        ELF
    } else {
        &[]
    }
}

fn redact_project(project: &mut Project) {
    for service in project.services.values_mut() {
        redact_service(service);
    }
    for network in project
        .networks
        .values_mut()
        .chain(project.external_networks.values_mut())
    {
        network.labels.clear();
    }

    // The options of an SMB share hold its login.
    for options in project
        .mounts
        .values_mut()
        .filter_map(|it| it.driver_options.as_mut())
    {
        options.clear();
    }
}

fn redact_service(service: &mut ProjectService) {
    service.entrypoint.clear();
    service.command.clear();
    service.env.clear();
    service.labels.clear();
    service.health.test.clear();

    // The number of hooks decides the stop timeout, and their privileges the isolation.
    for hook in service.post_start.iter_mut().chain(&mut service.pre_stop) {
        hook.command.clear();
        hook.environment.clear();
    }

    // One of these labels is a hash of all settings, against which a password could be guessed.
    if let Some(adopted) = &mut service.adopted {
        adopted.labels = BTreeMap::new();
    }

    // A logging driver takes its token as an option.
    let log_options = service
        .options
        .get_mut("LogConfig")
        .and_then(|it| it.get_mut("Config"));
    if let Some(options) = log_options {
        *options = Value::Object(Map::new());
    }
    if let Some(annotations) = service.options.get_mut("Annotations") {
        *annotations = Value::Object(Map::new());
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::wire;

    const PASSWORD: &str = "hunter2";

    #[test]
    fn program_keeps_its_requirements_and_no_password() {
        // The script is `#!/usr/bin/env python3` and a line with the password.
        let script = "IyEvdXNyL2Jpbi9lbnYgcHl0aG9uMwpodW50ZXIy";
        let files =
            json!([{ "path": "run", "contents": script }, { "path": PASSWORD, "contents": "" }]);
        let env = json!({ "PATH": "/opt/bin", "DB": PASSWORD });
        let tree = "ab".repeat(32);

        for mut runtime in [
            json!({ "command": ["redis-server", "--requirepass", PASSWORD] }),
            json!({ "command": [format!("/usr/bin/redis-server --requirepass {PASSWORD}")] }),
            json!({ "command": [format!("login {PASSWORD}")] }),
            json!({ "command": ["./run", PASSWORD], "files": files }),
            json!({ "command": ["bin/run", PASSWORD], "folder": "/srv/app" }),
            json!({ "command": ["run", PASSWORD], "tree": tree }),
            json!({ "command": ["/opt/my app/run", PASSWORD], "tree": tree }),
        ] {
            runtime["kind"] = "program".into();
            runtime["env"] = env.clone();
            let ports = json!([{ "health": { "path": format!("/up?key={PASSWORD}") } }]);
            let probes = json!([format!("/up?key={PASSWORD}")]);

            let redacted = check(json!({ "runtime": runtime, "ports": ports, "probes": probes }));

            assert!(!json!(redacted).to_string().contains(&tree));
        }
    }

    #[test]
    fn stack_keeps_its_requirements_and_no_password() {
        let texts = json!({ "A": PASSWORD });
        let hooks = json!([{ "command": [PASSWORD], "environment": texts, "privileged": true }]);
        let service = json!({
            "image": "redis", "entrypoint": [PASSWORD], "command": [PASSWORD], "env": texts,
            "labels": texts, "health": { "test": ["CMD", PASSWORD] }, "volumes": ["films:/films"],
            "post_start": hooks, "pre_stop": hooks, "adopted": { "name": "db", "labels": texts },
            "options": { "LogConfig": { "Type": "splunk", "Config": texts }, "Annotations": texts },
        });
        let share = json!({
            "class": "network_share", "reason": "chosen", "share": "//nas/films",
            "driver_options": { "o": format!("password={PASSWORD}") },
        });

        check(json!({ "runtime": {
            "kind": "project", "services": { "db": service }, "mounts": { "films": share },
            "networks": { "default": { "labels": texts } },
        } }));
    }

    #[test]
    fn built_in_agent_has_nothing_private() {
        let spec = spec(json!({ "runtime": { "kind": "builtin", "agent": "echo" } }));

        assert_eq!(spec.to_redacted(), spec);
    }

    /// Redacts a specification, and checks what holds for all.
    fn check(fields: Value) -> AgentSpec {
        let spec = spec(fields);

        let redacted = spec.to_redacted();

        assert!(!format!("{redacted:?}").contains(PASSWORD), "{redacted:?}");
        if let Runtime::Program(program) = &redacted.runtime {
            assert!(program.files.iter().all(|file| !file.contents.contains(&b'\n')));
        }
        assert_eq!(redacted.requirements(), spec.requirements());
        assert_eq!(redacted.runtime.isolation(), spec.runtime.isolation());
        assert_eq!(redacted.to_redacted(), redacted);
        assert_eq!(wire::from_bytes(&wire::to_bytes(&redacted).unwrap()), Ok(redacted.clone()));
        assert!(redacted.check().is_err(), "a redacted specification is never started");
        redacted
    }

    fn spec(mut fields: Value) -> AgentSpec {
        fields["name"] = "app".into();
        serde_json::from_value(fields).unwrap()
    }
}
