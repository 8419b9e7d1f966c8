//! Working folder of an instance, and lookup of its program.
//!
//! Each instance gets the folder `WORK_DIR/NAME/EPOCH`. The agent's files come either inside its
//! specification, or as a *stored tree* from the content store. The program is looked up and
//! checked before the start, so that a failure can name its cause and the remedy.

use std::{
    ffi::OsStr,
    fs::{self, OpenOptions},
    io::{self, Write as _},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use covey_os::folder::create_private;
use covey_types::{
    Epoch, Name,
    agent::{SpecFile, relative_program},
};

use super::format::{self, may_execute};
use crate::{
    job::MissingProgram,
    leftovers::{LeftoverOrigin, Leftovers, start_record_of},
    program_name,
    runtime::lifecycle::ProgramStartError,
};

/// Resolution of modification times on the coarsest file systems.
const TIME_RESOLUTION: Duration = Duration::from_secs(2);

/// Prepared working folder and program of an instance.
#[derive(Debug)]
pub(crate) struct PreparedProgram {
    pub(crate) folder: PathBuf,
    pub(crate) program: PathBuf,
}

/// Paths that decide what a program may access if it runs in a sandbox.
#[derive(Debug)]
#[cfg_attr(windows, expect(dead_code, reason = "only confinement reads the paths"))]
pub(super) struct RunPaths {
    /// Data folder of the node.
    pub(super) home: PathBuf,
    /// Folders of the node on other disks, without symbolic links.
    pub(super) disks: Vec<PathBuf>,
    /// Folder for temporary files, which the caller deletes after the run.
    pub(super) scratch: PathBuf,
    /// Files and folders that the node has created for this run. The program may write to them,
    /// although they lie inside `home`.
    pub(super) own: Vec<PathBuf>,
    /// Working folder that the specification names.
    pub(super) stated_folder: Option<String>,
}

/// Returns the working folder of an instance. A `/` in the name becomes `+`, which no name
/// contains, so the folder of `a/b` never lies inside that of `a`.
pub(crate) fn folder_of(work_dir: &Path, name: &Name, epoch: Epoch) -> PathBuf {
    work_dir
        .join(name.as_str().replace('/', "+"))
        .join(epoch.0.to_string())
}

/// Creates an empty folder for an instance, writes `files` into it, and locates the program.
///
/// If `has_tree` is set, the caller has already unpacked the agent's stored tree into the folder.
/// The folder is then kept, and `files` is empty.
pub(crate) fn prepare(
    folder: &Path,
    command: &str,
    files: &[SpecFile],
    has_tree: bool,
    search_path: Option<&OsStr>,
) -> Result<PreparedProgram, ProgramStartError> {
    if !has_tree {
        remove(folder)?;
    }
    create_private(folder)?;

    // The folder is empty and private from here on, so no file in it can be a link.
    let folder = dunce::canonicalize(folder)?;
    let program_path = relative_program(command).unwrap_or(command);
    for file in files {
        write(&folder, file, file.executable || file.path == program_path)?;
    }

    // If the command names a file of the stored tree, make sure that the file is executable.
    let stored_path = folder.join(program_path);
    let is_stored = has_tree && is_inside(&stored_path, &folder) && stored_path.is_file();
    #[cfg(unix)]
    if is_stored {
        fs::set_permissions(&stored_path, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
    }

    let is_agent_file = is_stored || files.iter().any(|file| file.path == program_path);
    let agent_file = if is_agent_file { Some(program_path) } else { None };
    let program = find(&folder, command, agent_file, search_path)?;
    Ok(PreparedProgram { folder, program })
}

/// Returns `true` if `path` exists below `folder`, and does not lead through a symbolic link.
fn is_inside(path: &Path, folder: &Path) -> bool {
    path.starts_with(folder) && dunce::canonicalize(path).is_ok_and(|real_path| real_path == path)
}

/// Locates the program of an instance that works in an existing `folder` of the node.
pub(crate) fn prepare_existing(
    folder: &Path,
    command: &str,
    search_path: Option<&OsStr>,
) -> Result<PreparedProgram, ProgramStartError> {
    if !folder.is_dir() {
        let error = format!("there is no folder {} on this computer", folder.display());
        return Err(ProgramStartError::CannotRun(error));
    }

    let agent_file = None;
    let program = find(folder, command, agent_file, search_path)?;
    Ok(PreparedProgram { folder: folder.to_owned(), program })
}

/// Returns the folder for the temporary files of a confined instance, beside its working `folder`.
pub(crate) fn scratch_of(folder: &Path) -> PathBuf {
    folder.with_extension("tmp")
}

/// Removes the folders of an instance, and the folder of its agent if empty.
pub(crate) fn remove(folder: &Path) -> io::Result<()> {
    covey_os::folder::remove(&scratch_of(folder))?;
    covey_os::folder::remove(folder)?;

    // Both may fail harmlessly: the record of the folder's initial files may not exist, and the
    // agent's folder may still hold other instances.
    let _ = fs::remove_file(start_record_of(folder));
    if let Some(parent) = folder.parent() {
        let _ = fs::remove_dir(parent);
    }
    Ok(())
}

/// Removes instance folders that a killed node left behind, and sets aside what their programs
/// wrote. Other files stay.
pub(crate) fn sweep(work_dir: &Path, leftovers: &Leftovers) {
    let Ok(agents) = fs::read_dir(work_dir) else { return };

    for agent in agents.flatten() {
        let Some(name) = agent_of(&agent.file_name()) else {
            continue;
        };
        let Ok(instances) = fs::read_dir(agent.path()) else {
            continue;
        };
        let origin = LeftoverOrigin::Agent(name);

        for instance in instances.flatten() {
            let path = instance.path();
            if !is_instance_folder(&path) {
                continue;
            }

            // `7.tmp` is the scratch folder of the working folder `7`, and `remove` deletes both.
            let folder = path.with_extension("");
            if let Err(error) = leftovers.set_aside(&folder, &origin).and_then(|_| remove(&folder))
            {
                tracing::debug!(
                    path = %path.display(),
                    %error,
                    "cannot remove the agent folder"
                );
            }
        }
    }
}

/// Returns the agent that a folder in the work directory is named after; see [`folder_of`].
fn agent_of(folder_name: &OsStr) -> Option<Name> {
    let name = folder_name.to_str()?.replacen('+', "/", 1);
    Name::new(&name).ok()
}

/// Returns `true` if `path` is named like the working folder or the scratch folder of an instance.
fn is_instance_folder(path: &Path) -> bool {
    let Some(stem) = path.file_stem().and_then(OsStr::to_str) else {
        return false;
    };
    let is_epoch = stem.parse::<u64>().is_ok();
    is_epoch && (path.extension().is_none() || scratch_of(path) == path)
}

/// Writes a file of the specification into `folder`, accessible only to this user.
#[cfg_attr(windows, expect(unused_variables, reason = "the extension marks a program"))]
fn write(folder: &Path, file: &SpecFile, executable: bool) -> io::Result<()> {
    let path = folder.join(&file.path);
    if file.path.split('/').any(|part| matches!(part, "" | "." | "..")) {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("{path:?} leaves the folder"),
        ));
    }

    if let Some(parent) = path.parent() {
        create_private(parent)?;
    }

    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, if executable { 0o700 } else { 0o600 });
    let mut target = options.write(true).create_new(true).open(&path)?;
    target.write_all(&file.contents)?;

    // Modification times later tell us which files the program has changed. Backdate the file, so
    // that even a change right after the start gives it a different time.
    target.set_modified(SystemTime::now() - TIME_RESOLUTION)
}

/// Returns the program that `command` names: `agent_file` if the agent brought its own program, a
/// path if `command` contains a slash, or else the first match in the search path.
pub(crate) fn find(
    folder: &Path,
    command: &str,
    agent_file: Option<&str>,
    search_path: Option<&OsStr>,
) -> Result<PathBuf, ProgramStartError> {
    if let Some(agent_file) = agent_file {
        return check_executable(folder.join(agent_file), agent_file);
    }

    if command.contains(std::path::is_separator) {
        let path = format::candidates(folder, command)
            .into_iter()
            .find(|path| path.is_file());
        let path = path.unwrap_or_else(|| folder.join(command));
        return check_executable(path, &program_name::public(command));
    }

    let path = search(command, search_path)?;
    let name = path.display().to_string();
    check_executable(path, &name)
}

/// Returns the first executable file for `command` in the search path. If no match is executable,
/// returns the first match, so that the caller can report what is wrong with it.
fn search(command: &str, search_path: Option<&OsStr>) -> Result<PathBuf, ProgramStartError> {
    let mut folders: Vec<PathBuf> = std::env::split_paths(search_path.unwrap_or_default())
        .filter(|folder| folder.is_absolute())
        .collect();
    folders.dedup();

    let mut candidates = folders
        .iter()
        .flat_map(|folder| format::candidates(folder, command))
        .filter(|path| path.is_file());
    let Some(first) = candidates.next() else {
        return Err(ProgramStartError::Missing(MissingProgram {
            command: program_name::public(command),
            search_path: folders.iter().map(|folder| folder.display().to_string()).collect(),
        }));
    };

    if may_execute(&first) {
        return Ok(first);
    }
    Ok(candidates.find(|path| may_execute(path)).unwrap_or(first))
}

/// Returns `path` if the system can execute it; `name` appears in the error.
fn check_executable(path: PathBuf, name: &str) -> Result<PathBuf, ProgramStartError> {
    let problem = match fs::metadata(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Some("there is no such file".to_owned())
        }
        Err(error) => Some(error.to_string()),
        Ok(metadata) if !metadata.is_file() => Some("it is not a file".to_owned()),
        Ok(_) if !may_execute(&path) => Some(format!(
            "it is not executable: `chmod +x` it, or name its interpreter, as in `python3 {name}`"
        )),
        Ok(_) => format::refusal(&path, name),
    };

    match problem {
        None => Ok(path),
        Some(problem) => Err(ProgramStartError::CannotRun(format!("{name}: {problem}"))),
    }
}
