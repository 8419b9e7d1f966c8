//! Things that an agent needs on its computer, and that Covey does not bring along when it moves.
//!
//! This module derives the requirements from a specification. Each node checks them, and publishes
//! its [`UnmetRequirements`], so that the agent is not placed where it cannot start.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{
    agent::{
        AgentSpec, Program, Project, Runtime, RuntimeKind, UnprotectedLocation, image::PinnedImage,
        relative_program,
    },
    ids::{Name, NodeId},
};

/// Thing that an agent needs on its computer. Agents that need the same thing share one check.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Requirement {
    /// Executable file.
    Program {
        /// Absolute path, or a name to look up in the search path.
        command: String,
        /// `PATH` that the specification sets; `None` to use the node's.
        search_path: Option<String>,
    },
    /// Working folder, as an absolute path.
    Folder(String),
    /// File, folder or device for a container, as an absolute path.
    Path(String),
    /// Container engine that has this image, or can pull it.
    Image(PinnedImage),
    /// Means to limit the CPU time of a program.
    CpuLimit,
    /// Container engine that answers.
    Engine,
    /// Free space on the disk that holds this absolute path. A shortage is reported, but does not
    /// keep the agent off the node.
    Space(String),
    /// Like [`Self::Space`], for the disk with the engine's images, containers and volumes.
    EngineSpace,
    /// TCP ports that must not be in use by a container outside the compose project `project`.
    Ports { project: String, numbers: Vec<u16> },
    /// A file system must be mounted at `point`. If `only_on` is set, this applies only to that
    /// node.
    Disk { point: String, only_on: Option<NodeId> },
    /// Network share with this address, mounted so that it appears at `path`.
    Share { path: String, address: String },
    /// Engine volume that leads to the network share at `address`. If `is_created` is set, Covey
    /// creates the volume itself, so it need not exist yet.
    ShareVolume { name: String, address: String, is_created: bool },
    /// Ability to hold the virtual address of this stack. The address is no part of the
    /// specification, so the node derives this requirement from the state of its address helper.
    Address(Name),
    /// Right of the node to listen at this TCP port below 1024, in order to relay it.
    PrivilegedPort(u16),
    /// No container, network or listener is in the way of this stack. Checked only while the stack
    /// does not run on this node.
    NoClash(Name),
}

/// Requirements that a node does not meet, each with the cause as a phrase for people.
pub type UnmetRequirements = BTreeMap<Requirement, String>;

impl Requirement {
    /// Returns `true` unless the requirement concerns another node alone.
    #[must_use]
    pub fn applies_to(&self, node: NodeId) -> bool {
        match self {
            Self::Disk { only_on: Some(only_node), .. } => *only_node == node,
            _ => true,
        }
    }
}

impl AgentSpec {
    /// Returns the requirements for the disks to which the agent writes, besides the node's disk.
    #[must_use]
    pub fn space_requirements(&self) -> Vec<Requirement> {
        let mut requirements = Vec::new();
        for place in self.host_locations() {
            match place {
                UnprotectedLocation::Path(path) => requirements.push(Requirement::Space(path)),
                UnprotectedLocation::Volume(_)
                | UnprotectedLocation::Excluded(_)
                | UnprotectedLocation::Link(_)
                | UnprotectedLocation::Stack(_) => {}
            }
        }

        if self.runtime.kind() == RuntimeKind::Project {
            requirements.push(Requirement::EngineSpace);
        }

        requirements
    }

    /// Returns the requirements that the specification shows. Files and libraries that the program
    /// opens by itself are not among them.
    #[must_use]
    pub fn requirements(&self) -> Vec<Requirement> {
        match &self.runtime {
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
            Runtime::Program(program) => self.program_requirements(program),
            Runtime::Project(project) => self.project_requirements(project),
        }
    }

    fn program_requirements(&self, program: &Program) -> Vec<Requirement> {
        let mut requirements = Vec::new();
        if let Some(folder) = &program.folder {
            requirements.push(Requirement::Folder(folder.clone()));
        }
        if let Some(command) = executable(program) {
            let search_path = program.env.get("PATH").cloned();
            requirements.push(Requirement::Program { command, search_path });
        }
        if self.limits.cpu_percent.is_some() {
            requirements.push(Requirement::CpuLimit);
        }

        requirements
    }

    fn project_requirements(&self, project: &Project) -> Vec<Requirement> {
        // What only the home services need must not exclude another computer.
        let portable = project.portable_part();
        let mut requirements = project.mount_requirements();
        if !project.home_services.is_empty() {
            let needed = portable.mount_requirements();
            requirements.retain(|it| {
                needed.contains(it) || matches!(it, Requirement::Disk { only_on: Some(_), .. })
            });
        }

        for path in portable.node_paths() {
            requirements.push(Requirement::Path(path.to_owned()));
        }
        for service in project.services.values() {
            requirements.push(Requirement::Image(service.pinned_image()));
        }
        requirements.push(Requirement::Engine);
        requirements.extend(self.port_requirement());
        for port in self.relayed_ports().iter().filter(|port| port.number < 1_024) {
            requirements.push(Requirement::PrivilegedPort(port.number));
        }

        requirements
    }
}

/// Returns the executable that the computer must have in order to start `program`.
///
/// That is the command itself or, for a script among the agent's files, its interpreter. Returns
/// `None` if the agent may bring its own executable.
fn executable(program: &Program) -> Option<String> {
    let command = program.command.first().filter(|word| !is_command_line(word))?;
    if command.starts_with('/') {
        return Some(command.clone());
    }

    let relative_path = relative_program(command);
    if let Some(folder) = &program.folder
        && let Some(path) = relative_path
    {
        return Some(format!("{}/{path}", folder.trim_end_matches('/')));
    }

    let path = relative_path.unwrap_or(command);
    if let Some(script) = program.files.iter().find(|file| file.path == path) {
        return interpreter(&script.contents);
    }

    // We cannot see which files are in `program.tree`, so the executable may be among them. A
    // relative path refers to the agent's own files as well.
    if program.tree.is_some() || relative_path.is_some() {
        return None;
    }
    Some(command.clone())
}

/// Returns `true` if the first word of a command seems to hold its arguments too, by mistake. Only
/// an absolute path may have spaces.
pub(super) fn is_command_line(word: &str) -> bool {
    let has_argument = [" -", "=", "://"].iter().any(|mark| word.contains(mark));
    has_argument || (word.contains(' ') && !word.starts_with('/'))
}

/// Returns the interpreter that the first line of a script names, directly or through `env`.
fn interpreter(script: &[u8]) -> Option<String> {
    let line = script.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    let mut words = str::from_utf8(line).ok()?.split_ascii_whitespace();
    let program = words.next().filter(|word| word.starts_with('/'))?;
    if !program.ends_with("/env") {
        return Some(program.to_owned());
    }

    // `env -S` only splits the line into words. Any other option, or an assignment such as
    // `PATH=…`, may change where `env` looks, so we cannot tell what is required.
    let word = words.find(|word| *word != "-S")?;
    if word.starts_with('-') || word.contains(['=', '/']) {
        return None;
    }
    Some(word.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::agent::{ProjectService, SpecFile};

    #[test]
    fn program_needs_its_executable_and_its_folder() {
        let in_folder =
            |command| Program { folder: Some("/srv/a/".to_owned()), ..program(command) };

        assert_eq!(requirements(Runtime::Program(program("caddy"))), [named("caddy")]);
        assert_eq!(requirements(Runtime::Program(program("/opt/run"))), [named("/opt/run")]);
        assert_eq!(
            requirements(Runtime::Program(in_folder("./bin/run"))),
            [Requirement::Folder("/srv/a/".to_owned()), named("/srv/a/bin/run")]
        );
    }

    #[test]
    fn program_with_a_cpu_limit_needs_a_computer_that_enforces_it() {
        let mut spec = AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(program("caddy")));
        spec.limits.cpu_percent = Some(50);

        assert_eq!(spec.requirements(), [named("caddy"), Requirement::CpuLimit]);
    }

    #[test]
    fn script_that_travels_needs_its_interpreter() {
        for (script, interpreter) in [
            ("#! /bin/sh -e\n", Some("/bin/sh")),
            ("#!/usr/bin/env python3\n", Some("python3")),
            ("#!/usr/bin/env -S uv run --script\n", Some("uv")),
            ("#!/usr/bin/env -S PATH=/opt/bin tool\n", None),
            ("\u{7f}ELF", None),
        ] {
            let contents = script.as_bytes().into();
            let files = vec![SpecFile { path: "run".to_owned(), contents, executable: true }];

            let runtime = Runtime::Program(Program { files, ..program("./run") });

            assert_eq!(requirements(runtime), Vec::from_iter(interpreter.map(named)), "{script}");
        }
    }

    #[test]
    fn containers_need_their_images_and_the_paths_of_the_computer() {
        let image = "postgres:16".to_owned();
        let volumes = vec!["data:/data".to_owned(), "/srv/site:/www:ro".to_owned()];
        let expected = [
            Requirement::Path("/srv/site".to_owned()),
            Requirement::Image(PinnedImage { name: image.clone(), ..PinnedImage::default() }),
            Requirement::Engine,
        ];
        let service = ProjectService { image, volumes, ..ProjectService::default() };
        let project =
            Project { services: [("db".to_owned(), service)].into(), ..Project::default() };

        assert_eq!(requirements(Runtime::Project(project)), expected);
    }

    fn requirements(runtime: Runtime) -> Vec<Requirement> {
        AgentSpec::new(Name::new("a").unwrap(), runtime).requirements()
    }

    fn program(command: &str) -> Program {
        Program { command: vec![command.to_owned()], ..Program::default() }
    }

    fn named(command: &str) -> Requirement {
        Requirement::Program { command: command.to_owned(), search_path: None }
    }
}
