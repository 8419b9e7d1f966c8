//! Builds the specification of an agent from the arguments of `covey start`.
//!
//! A specification describes everything about an agent: its program or container, ports, limits
//! and placement. The agent may start on any computer, so the files that its command names are
//! read here and embedded in the specification.

pub(crate) mod container;
pub(crate) mod folders;
pub(crate) mod ports;
mod python;

use std::{
    fs, mem,
    path::{Path, PathBuf},
};

use covey_blobs::append_files;
use covey_import::SERVER_START_MS;
use covey_node::control::Sources;
use covey_types::agent::{
    AgentLimits, AgentSpec, McpOptions, Program, ProjectService, Runtime, SpecError, SpecFile,
    Stdio, relative_program,
};
use serde_json::Value;

use super::{CliError, CliResult, args::StartArgs, client::Client, text};

/// Returns the specification that `args` describe, including the contents of its files. The result
/// may exceed the size limit; `store_large_files` then moves the files out.
///
/// Each file is added to `sources` before it is read, so they are also known after an error.
pub(super) fn read(args: &StartArgs, sources: &mut Sources) -> CliResult<AgentSpec> {
    let mut spec = if let Some(path) = &args.spec {
        from_file(path, args, sources)?
    } else if let Some(builtin) = args.builtin {
        new_spec(args, Runtime::Builtin { agent: builtin })?
    } else if let Some(url) = &args.url {
        // An endpoint is a server that runs already. One that is reached by URL has no local port.
        new_spec(args, Runtime::Endpoint { port: 0, url: Some(url.clone()) })?
    } else {
        program_spec(args, sources)?
    };

    // A program with `--folder` finds its files there. Any other program needs them sent along.
    // Their paths are relative to the `--spec` file, or else to the current folder (the empty
    // path).
    if let Runtime::Program(Program { command, files, folder: None, .. }) = &mut spec.runtime {
        let folder = args.spec.as_deref().and_then(Path::parent).unwrap_or(Path::new(""));
        let python_script = command.iter().find(|word| word.ends_with(".py")).cloned();
        add_command_files(folder, command, files, sources)?;

        if let Some(script) = python_script
            && !Path::new(&script).has_root()
            && folder.join(&script).is_file()
            && !files.is_empty()
        {
            python::add_imports(folder, &script, files, sources)?;
        }
    }

    if let Some(confinement) = args.confinement.confinement() {
        let Runtime::Program(program) = &mut spec.runtime else {
            return Err(CliError::Usage("`--confine` applies only to programs".to_owned()));
        };
        program.confinement = Some(confinement);
    }

    if args.keep_state {
        if spec.accepts_no_messages() {
            let text = "`--keep-state` needs `--messages`; to keep files, use `--keep-data`";
            return Err(CliError::Usage(text.to_owned()));
        }
        spec.handoff.state = true;
    }

    apply_limits(&mut spec.limits, args);
    add_data(&mut spec, args)?;
    spec.capabilities.extend(args.cap.iter().cloned());
    for secret in &args.secret {
        spec.add_secret(secret);
    }

    spec.placement.os.extend(args.os.iter().cloned());
    spec.placement.arch.extend(args.arch.iter().cloned());

    if !args.reach.approve.is_empty() {
        spec.mcp = Some(McpOptions { approve: args.reach.approve.clone() });
    }

    args.place.apply(&mut spec);
    if let Some(policy) = args.restart {
        spec.restart.policy = policy;
    }

    match spec.check() {
        Ok(()) | Err(SpecError::TooBig { .. }) => Ok(spec),
        Err(error) => Err(CliError::Usage(error.to_string())),
    }
}

/// Returns the specification without its sources.
#[cfg(test)]
pub(super) fn from_args(args: &StartArgs) -> CliResult<AgentSpec> {
    read(args, &mut Sources::default())
}

/// Returns notes for the user about the files, volumes and ports of a specification.
pub(super) fn describe(spec: &AgentSpec, args: &StartArgs) -> Vec<String> {
    let mut lines = describe_files(spec);
    lines.extend(container::describe_volumes(spec));
    lines.extend(ports::describe_bindings(spec));
    lines.extend(folders::describe(spec, &folders::only_folders(&args.file)));
    lines
}

/// Overrides the limits that are given on the command line, and keeps the others.
fn apply_limits(limits: &mut AgentLimits, args: &StartArgs) {
    if let Some(timeout) = args.start_timeout {
        limits.start_ms = text::millis(timeout);
    }
    if let Some(timeout) = args.stop_timeout {
        limits.stop_ms = Some(text::millis(timeout));
    }
    if let Some(memory) = args.memory {
        limits.memory_mib = memory;
    }
    if let Some(percent) = args.cpu_percent {
        limits.cpu_percent = Some(percent);
    }
}

/// Gives the agent a data folder if `--keep-data` or a named volume asks for one.
fn add_data(spec: &mut AgentSpec, args: &StartArgs) -> CliResult<()> {
    let has_volumes = args.image.is_some() && !container::data_volumes(spec).is_empty();
    if !args.data.keep_data && !has_volumes {
        // Without a data folder, an option such as `--exclude` would be silently ignored.
        let Some(option) = args.data.stated_option() else {
            return Ok(());
        };
        let text = format!("`--{option}` needs `--keep-data`, or a named volume (`--volume`)");
        return Err(CliError::Usage(text));
    }

    if let Some(folder) = &args.data.data_from
        && !args.data.keep_data
    {
        container::check_initial_data(spec, folder)?;
    }
    spec.data = Some(args.data.folder());
    Ok(())
}

/// If a program's embedded files make the specification too large, uploads them to the node
/// instead. The specification then refers to the upload by its id, in `program.tree`.
pub(super) async fn store_large_files(client: &Client, spec: &mut AgentSpec) -> CliResult<()> {
    let is_large = matches!(spec.check(), Err(SpecError::TooBig { .. }));
    let Runtime::Program(program) = &mut spec.runtime else {
        return Ok(());
    };
    if !is_large || program.tree.is_some() {
        return Ok(());
    }

    let files = mem::take(&mut program.files);
    let upload = client.store_files(move |archive| append_files(archive, &files));
    program.tree = Some(upload.await?.id);
    Ok(())
}

/// Returns the specification of a program or container that `args` name.
fn program_spec(args: &StartArgs, sources: &mut Sources) -> CliResult<AgentSpec> {
    let mut spec = new_spec(args, program_runtime(args, sources)?)?;

    // The default memory limit applies only to programs that are written for Covey's messages. For
    // other programs it is lifted: this maximum is more than any machine has.
    if !args.messages {
        spec.limits.memory_mib = AgentLimits::MAX_MEMORY_MIB;
    }

    ports::add(&mut spec, args)?;

    // Servers often load data before they answer, so they get more time to start.
    let is_server = !spec.ports.is_empty() || args.reach.mcp || args.image.is_some();
    if is_server {
        spec.limits.start_ms = SERVER_START_MS;
    }

    Ok(spec)
}

/// Returns the container of `--image`, or else the program of the command.
fn program_runtime(args: &StartArgs, sources: &mut Sources) -> CliResult<Runtime> {
    // The folders among the values of `--file` are added later, by `folders::send`.
    let mut files = Vec::new();
    for argument in &args.file {
        if Path::new(argument).is_dir() {
            sources.add(Path::new(argument));
        } else {
            files.push(named_file(argument, sources)?);
        }
    }

    let command = args.command.clone();
    let env = args.env.iter().cloned().collect();

    let stdio = if args.messages {
        Stdio::JsonRpc
    } else if args.reach.mcp && args.port.is_empty() {
        Stdio::Mcp
    } else {
        Stdio::Log
    };

    if let Some(image) = args.image.clone() {
        if stdio == Stdio::Mcp {
            let text = "an MCP server in a container must serve HTTP; give its port with `--port`";
            return Err(CliError::Usage(text.to_owned()));
        }
        let service = ProjectService { image, command, env, ..ProjectService::default() };
        return container::runtime(service, args);
    }

    let folder = match &args.folder {
        Some(folder) => Some(canonical_folder(folder)?),
        None => None,
    };
    Ok(Runtime::Program(Program { command, env, files, stdio, folder, ..Program::default() }))
}

fn canonical_folder(folder: &Path) -> CliResult<String> {
    match dunce::canonicalize(folder) {
        Ok(path) => Ok(path.display().to_string()),
        Err(error) => Err(CliError::Usage(format!("the folder {}: {error}", folder.display()))),
    }
}

fn new_spec(args: &StartArgs, runtime: Runtime) -> CliResult<AgentSpec> {
    let Some(name) = args.name().cloned() else {
        return Err(CliError::Usage("the agent needs a name".to_owned()));
    };
    Ok(AgentSpec::new(name, runtime))
}

/// Adds the files that `command` mentions to `files`, such as `app.py` in `python3 app.py`.
///
/// An agent starts in an empty folder, so it finds only the files that are sent with it. Relative
/// paths are looked up in `folder`; absolute paths are left alone.
fn add_command_files(
    folder: &Path,
    command: &mut [String],
    files: &mut Vec<SpecFile>,
    sources: &mut Sources,
) -> CliResult<()> {
    for (index, argument) in command.iter_mut().enumerate() {
        let is_program = index == 0;
        let start = if is_program { 0 } else { value_start(argument) };

        // The agent may run on another operating system, so a Windows path gets forward slashes.
        let (_, value) = argument.split_at(start);
        let given_path = Path::new(value);
        if cfg!(windows) && !given_path.has_root() && folder.join(given_path).is_file() {
            *argument = argument.replace('\\', "/");
        }

        // A program counts as a path only with a slash: `./run` does, while `python3` is looked up
        // in `PATH`. Any other word may be a path, unless it is absolute.
        let (option, word) = argument.split_at(start);
        let relative_path = relative_program(word);
        let is_path = relative_path.is_some() || (!is_program && !Path::new(word).has_root());
        let path = relative_path.unwrap_or(word).to_owned();
        let from = folder.join(word);
        let is_sent = files.iter().any(|file| file.path == path);
        if !is_path || is_sent {
            continue;
        }

        if !from.is_file() {
            // Only the program must exist; other words need not be paths at all.
            if !is_program {
                continue;
            }
            let text = format!(
                "there is no file {}; `--file` sends a file with the agent",
                from.display()
            );
            return Err(CliError::Usage(text));
        }

        // A path such as `../app.conf` cannot be recreated inside the agent's folder. The file is
        // sent as `app.conf`, and the argument is rewritten to `./app.conf`.
        let needs_rename = path.split('/').any(|part| matches!(part, "" | "." | ".."));
        if needs_rename && let Some(name) = from.file_name() {
            let name = name.to_string_lossy().into_owned();
            *argument = format!("{option}./{name}");
            add_once(files, read_file(&from, name, sources)?)?;
        } else {
            files.push(read_file(&from, path, sources)?);
        }
    }

    Ok(())
}

/// Adds `file` unless it is there already. Fails if a different file has the same path.
fn add_once(files: &mut Vec<SpecFile>, file: SpecFile) -> CliResult<()> {
    match files.iter().find(|known| known.path == file.path) {
        None => files.push(file),
        Some(known) if known.contents == file.contents => {}
        Some(_) => {
            return Err(CliError::Usage(format!(
                "two different files are called {}; rename one with `--file FROM=NAME`",
                file.path
            )));
        }
    }
    Ok(())
}

/// Returns the position at which a path may begin in `argument`. In an option such as
/// `--config=Caddyfile`, that is after the `=`.
fn value_start(argument: &str) -> usize {
    if !argument.starts_with('-') {
        return 0;
    }

    match argument.find('=') {
        Some(equals_index) => equals_index + 1,
        None => argument.len(),
    }
}

/// Lists the files that are sent with an agent, and warns of databases and of scripts with CRLF
/// line ends among them.
fn describe_files(spec: &AgentSpec) -> Vec<String> {
    let Runtime::Program(Program { files, folder, .. }) = &spec.runtime else {
        return Vec::new();
    };
    if spec.data.is_some()
        && let Some(folder) = folder
    {
        return vec![format!(
            "warning: files in {folder} stay on their computer and get no snapshots; only those in \
             $COVEY_DATA do. To keep all files, use `--data-from` in place of `--folder`"
        )];
    }

    if files.is_empty() {
        return Vec::new();
    }

    let paths: Vec<&str> = files.iter().map(|file| &*file.path).collect();
    let mut lines = vec![format!("files of {}: {}", spec.name, paths.join(", "))];
    lines.extend(files.iter().filter_map(|file| file_warning(spec, file)));
    lines
}

/// Returns a warning if `file` will probably not work as its user expects.
fn file_warning(spec: &AgentSpec, file: &SpecFile) -> Option<String> {
    /// Extensions of the files of SQLite, `DuckDB`, Redis, LMDB and Bolt.
    const DATABASES: [&str; 7] = ["db", "sqlite", "sqlite3", "duckdb", "rdb", "mdb", "bolt"];

    let SpecFile { path, contents, .. } = file;
    let extension = path.rsplit_once('.').map_or("", |(_, extension)| extension);

    let is_database = contents.starts_with(b"SQLite format 3\0") || DATABASES.contains(&extension);
    if is_database && spec.data.is_none() {
        return Some(format!(
            "warning: {path} looks like a database. Each start gets a fresh copy: keep its \
             changes with `--keep-data`, or work on the original with `--folder .`"
        ));
    }

    if extension == "sh" && contents.windows(2).any(|pair| pair == b"\r\n") {
        return Some(format!(
            "warning: {path} has the line ends of Windows (CRLF): `dos2unix {path}`"
        ));
    }

    None
}

/// Reads the JSON file of `--spec`. An entry of its `runtime.files` may be a plain path, relative
/// to that JSON file.
fn from_file(path: &Path, args: &StartArgs, sources: &mut Sources) -> CliResult<AgentSpec> {
    sources.add(path);

    let usage = |error: &dyn std::fmt::Display| {
        CliError::Usage(format!("{} is not a valid specification: {error}", path.display()))
    };
    let text = fs::read_to_string(path).map_err(|error| usage(&error))?;
    let mut spec: Value = serde_json::from_str(&text).map_err(|error| usage(&error))?;
    let fields = spec.as_object_mut().ok_or_else(|| usage(&"expected an object"))?;

    // A name on the command line fills in a missing name, but must not contradict the file.
    if let Some(requested_name) = args.name() {
        let name = fields.entry("name").or_insert_with(|| requested_name.as_str().into());
        if name != requested_name.as_str() {
            return Err(usage(&format!("it names {name}, not \"{requested_name}\"")));
        }
    }

    // Replace each path by the file that it names.
    let folder = path.parent().unwrap_or(Path::new("."));
    if let Some(runtime) = fields.get_mut("runtime")
        && let Some(Value::Array(files)) = runtime.get_mut("files")
    {
        for file in files {
            if let Some(relative_path) = file.as_str().map(str::to_owned) {
                let spec_file = read_file(&folder.join(&relative_path), relative_path, sources)?;
                *file = covey_node::control::to_json(&spec_file);
            }
        }
    }

    serde_json::from_value(spec).map_err(|error| usage(&error))
}

/// Reads a file given as `FROM` or `FROM=NAME`.
fn named_file(text: &str, sources: &mut Sources) -> CliResult<SpecFile> {
    let (from, name) = match text.rsplit_once('=') {
        Some((from, name)) => (PathBuf::from(from), name.to_owned()),
        None => {
            let Some(name) = Path::new(text).file_name().and_then(|name| name.to_str()) else {
                return Err(CliError::Usage(format!("{text:?} is not a file")));
            };
            (PathBuf::from(text), name.to_owned())
        }
    };

    if from.is_dir() {
        return Err(CliError::Usage(format!(
            "`--file` can't rename the folder {}; leave out `=NAME`",
            from.display()
        )));
    }
    read_file(&from, name, sources)
}

/// Reads the local file `from`, which the agent will find at `path`.
fn read_file(from: &Path, path: String, sources: &mut Sources) -> CliResult<SpecFile> {
    sources.add(from);

    let contents = fs::read(from).map_err(|error| {
        CliError::Usage(format!("cannot read the file {}: {error}", from.display()))
    })?;
    Ok(SpecFile { path, contents: contents.into(), executable: is_executable(from) })
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt as _;
    fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & 0o111 != 0)
}

/// Without permission bits, only `.exe` files are executable; scripts name their interpreter.
#[cfg(not(unix))]
fn is_executable(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "exe")
}

#[cfg(test)]
mod tests {
    use covey_types::Name;

    use super::*;

    #[test]
    fn files_of_the_command_are_sent_and_listed_with_their_hazards() {
        let folder = tempfile::tempdir().unwrap();
        for (name, contents) in [
            ("Caddyfile", ""),
            ("rules", ""),
            ("todo", "SQLite format 3\0"),
            ("run.sh", "exit\r\n"),
            ("sh", ""),
        ] {
            fs::write(folder.path().join(name), contents).unwrap();
        }
        let words = ["sh", "run.sh", "--config", "Caddyfile", "--rules=rules", "todo", "missing"];
        let mut program =
            Program { command: words.map(str::to_owned).into(), ..Program::default() };

        add_command_files(
            folder.path(),
            &mut program.command,
            &mut program.files,
            &mut Sources::default(),
        )
        .unwrap();

        assert_eq!(program.command, words);
        let spec = AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(program));
        let [file_list, script, database] = &*describe_files(&spec) else {
            panic!("{spec:?}")
        };
        assert_eq!(file_list, "files of a: run.sh, Caddyfile, rules, todo");
        assert!(script.contains("run.sh has the line ends of Windows"), "{script}");
        assert!(database.contains("todo looks like a database"), "{database}");
    }
}
