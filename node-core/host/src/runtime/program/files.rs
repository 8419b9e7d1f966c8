//! Working folder of an instance, and lookup of its program.

use std::{
    ffi::OsStr,
    fs::{self, DirBuilder, OpenOptions, Permissions},
    io::{self, Write as _},
    iter,
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use covey_types::{
    Epoch, Name,
    agent::{ExitReason, SpecFile, relative_program},
};

use super::format;
use crate::job::MissingProgram;

/// Reason why a program was not started.
#[derive(Debug)]
pub(crate) enum ProgramStartError {
    /// The program cannot run on this node; the text states the cause and the remedy.
    CannotRun(String),
    /// No folder of the search path has the program.
    Missing(MissingProgram),
    /// The next attempt may succeed.
    Io(io::Error),
}

impl From<io::Error> for ProgramStartError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<ProgramStartError> for ExitReason {
    fn from(error: ProgramStartError) -> Self {
        match error {
            ProgramStartError::CannotRun(error) => Self::CannotRun { error },
            ProgramStartError::Missing(program) => Self::CannotRun {
                error: format!("{program}; install it there, or send it along (`--file`)"),
            },
            ProgramStartError::Io(error) => Self::NotStarted { error: error.to_string() },
        }
    }
}

/// Prepared working folder and program of an instance.
#[derive(Debug)]
pub(crate) struct PreparedProgram {
    pub(crate) folder: PathBuf,
    pub(crate) program: PathBuf,
}

/// Returns the folder of an instance. Names contain no `+`, so the folder of `a/b` never lies in
/// that of `a`.
pub(crate) fn folder_of(work_dir: &Path, name: &Name, epoch: Epoch) -> PathBuf {
    work_dir.join(name.as_str().replace('/', "+")).join(epoch.0.to_string())
}

/// Creates an empty folder for an instance, writes the agent's files, and locates the program. With
/// `has_tree`, the folder has the stored files of the agent already, and no other ones are written.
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
    make_folder(folder)?;
    // The folder is empty and private from here on, so no file in it can be a link.
    let folder = folder.canonicalize()?;
    let wanted = relative_program(command).unwrap_or(command);
    for file in files {
        write(&folder, file, file.executable || file.path == wanted)?;
    }
    let stored = folder.join(wanted);
    // Neither an absolute path, nor one through a link of the stored files.
    let is_inside =
        || stored.starts_with(&folder) && stored.canonicalize().is_ok_and(|real| real == stored);
    let is_stored = has_tree && is_inside() && stored.is_file();
    if is_stored {
        fs::set_permissions(&stored, Permissions::from_mode(0o700))?;
    }
    let is_sent = is_stored || files.iter().any(|file| file.path == wanted);
    let program = find(&folder, command, is_sent.then_some(wanted), search_path)?;
    Ok(PreparedProgram { folder, program })
}

/// Locates the program of an instance that works in an existing `folder` of the node.
pub(crate) fn prepare_existing(
    folder: &Path,
    command: &str,
    search_path: Option<&OsStr>,
) -> Result<PreparedProgram, ProgramStartError> {
    if !folder.is_dir() {
        let error = format!("there is no folder {} on this node", folder.display());
        return Err(ProgramStartError::CannotRun(error));
    }
    let program = find(folder, command, None, search_path)?;
    Ok(PreparedProgram { folder: folder.to_owned(), program })
}

/// Removes the folder of an instance, and the folder of its agent if empty.
pub(crate) fn remove(folder: &Path) -> io::Result<()> {
    covey_os::folder::remove(folder)?;
    if let Some(parent) = folder.parent() {
        let _not_empty = fs::remove_dir(parent);
    }
    Ok(())
}

/// Removes instance folders that a killed node left behind; other files stay.
pub(crate) fn sweep(work_dir: &Path) {
    let children = |folder: &Path| fs::read_dir(folder).into_iter().flatten().flatten();
    for agent in children(work_dir) {
        let is_name = |name: &OsStr| Name::new(&name.to_str()?.replacen('+', "/", 1)).ok();
        if is_name(&agent.file_name()).is_none() {
            continue;
        }
        for instance in children(&agent.path()) {
            let is_epoch = |name: &OsStr| name.to_str()?.parse::<u64>().ok();
            if is_epoch(&instance.file_name()).is_some()
                && let Err(error) = remove(&instance.path())
            {
                tracing::debug!(path = %instance.path().display(), %error, "agent folder stays");
            }
        }
    }
}

fn make_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

fn write(folder: &Path, file: &SpecFile, executable: bool) -> io::Result<()> {
    let path = folder.join(&file.path);
    if file.path.split('/').any(|part| matches!(part, "" | "." | "..")) {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("{path:?} leaves the folder"),
        ));
    }
    if let Some(parent) = path.parent() {
        make_folder(parent)?;
    }
    let mode = if executable { 0o700 } else { 0o600 };
    let mut file_on_disk =
        OpenOptions::new().write(true).create_new(true).mode(mode).open(&path)?;
    file_on_disk.write_all(&file.contents)
}

/// Returns the program that `command` names: the file `sent` of the agent, an absolute path, or the
/// first of the name in the search path.
fn find(
    folder: &Path,
    command: &str,
    sent: Option<&str>,
    search_path: Option<&OsStr>,
) -> Result<PathBuf, ProgramStartError> {
    if let Some(sent) = sent {
        return executable(folder.join(sent), sent);
    }
    if command.contains('/') {
        return executable(folder.join(command), command);
    }
    let mut folders: Vec<PathBuf> = std::env::split_paths(search_path.unwrap_or_default())
        .filter(|folder| folder.is_absolute())
        .collect();
    folders.dedup();
    let mut found = folders.iter().map(|folder| folder.join(command)).filter(|path| path.is_file());
    let Some(first) = found.next() else {
        return Err(ProgramStartError::Missing(MissingProgram {
            command: command.to_owned(),
            search_path: folders.iter().map(|folder| folder.display().to_string()).collect(),
        }));
    };
    let usable = iter::once(first.clone()).chain(found).find(|path| may_execute(path));
    let path = usable.unwrap_or(first);
    let name = path.display().to_string();
    executable(path, &name)
}

/// Returns `path` if the system can execute it; `name` appears in the error.
fn executable(path: PathBuf, name: &str) -> Result<PathBuf, ProgramStartError> {
    let refusal = match fs::metadata(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Some("there is no such file".to_owned())
        }
        Err(error) => Some(error.to_string()),
        Ok(metadata) if !metadata.is_file() => Some("it is no file".to_owned()),
        Ok(_) if !may_execute(&path) => Some(format!(
            "it is not executable: `chmod +x` it, or name its interpreter, as in `python3 {name}`"
        )),
        Ok(_) => format::refusal(&path, name),
    };
    match refusal {
        None => Ok(path),
        Some(refusal) => Err(ProgramStartError::CannotRun(format!("{name}: {refusal}"))),
    }
}

fn may_execute(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}
