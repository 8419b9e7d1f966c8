//! Choice of the paths that a confined program may use.
//!
//! *Confinement* restricts a program to the system's software, its own folders, and the paths that
//! its specification allows. This module lists those paths. The *guard*, a helper through which
//! every program starts, then has the kernel (Landlock) enforce the list. The node's own folder,
//! `home`, is off limits, except for its public part and the folders made for this program.

use std::{
    env, fs,
    io::{self, ErrorKind},
    os::unix::fs::{FileTypeExt as _, MetadataExt as _},
    path::{Path, PathBuf},
};

use covey_os::{folder, profile, task::spawn_blocking};
use covey_types::agent::{Confinement, Program};
use rustix::{
    fs::{Access, access},
    io::Errno,
    process::geteuid,
};
use tokio::process::Command;

use super::files::{PreparedProgram, RunPaths};
use crate::{
    runtime::lifecycle::ProgramStartError,
    sandbox::{Sandbox, can_confine},
};

/// Installed software and its configuration, which every confined program may read.
///
/// The folders of processes in `/proc` are left out, because a command line may contain a password,
/// or the address that opens the panel.
const SYSTEM_PATHS: [&str; 21] = [
    "/bin",
    "/etc",
    "/etc/resolv.conf",
    "/lib",
    "/lib32",
    "/lib64",
    "/nix/store",
    "/opt",
    "/proc/cpuinfo",
    "/proc/filesystems",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/stat",
    "/proc/sys",
    "/proc/uptime",
    "/proc/version",
    "/run/resolvconf",
    "/run/systemd/resolve",
    "/sbin",
    "/sys",
    "/usr",
];
/// Devices that every confined program may read and write.
const DEVICES: [&str; 5] = ["/dev/full", "/dev/null", "/dev/random", "/dev/urandom", "/dev/zero"];

/// Makes the guard of `command` confine the program, if the specification says so. The environment
/// of `command` must be complete.
pub(super) async fn confine(
    command: &mut Command,
    program: &Program,
    prepared: &PreparedProgram,
    paths: RunPaths,
) -> Result<(), ProgramStartError> {
    let Some(confinement) = program.confinement.clone() else {
        return Ok(());
    };
    if !can_confine() {
        let error = "this computer cannot confine programs, which needs Linux 6.12 or later with \
                     Landlock";
        return Err(ProgramStartError::CannotRun(error.to_owned()));
    }

    // The real home and temporary folders are off limits, so the program gets one of its own.
    for name in ["HOME", "TMPDIR"] {
        if !program.env.contains_key(name) {
            command.env(name, &paths.scratch);
        }
    }

    let executable = prepared.program.clone();
    let sandbox = spawn_blocking(move || plan(&confinement, &paths, &executable))
        .await
        .map_err(io::Error::other)??;
    sandbox.pass_to(command.as_std_mut());
    Ok(())
}

/// Returns the sandbox of a run, and creates its folder for temporary files.
fn plan(
    confinement: &Confinement,
    paths: &RunPaths,
    executable: &Path,
) -> Result<Sandbox, ProgramStartError> {
    let home = paths.home.canonicalize()?;
    let public_folder = profile::public_folder(&home);
    folder::create_private(&public_folder)?;
    folder::create_private(&paths.scratch)?;

    let mut read = vec![public_folder];
    let mut closed = paths.disks.clone();
    closed.push(home);
    read.extend(system_paths(&closed)?);
    for path in &confinement.read {
        read.push(resolve_allowed_path(path, &closed)?);
    }

    check_no_devices(&paths.own)?;
    let mut write: Vec<PathBuf> = DEVICES
        .iter()
        .filter_map(|device| Path::new(device).canonicalize().ok())
        .collect();
    for path in paths.own.iter().chain([&paths.scratch]) {
        write.push(path.canonicalize()?);
    }
    for path in confinement.write.iter().chain(&paths.stated_folder) {
        write.push(resolve_allowed_path(path, &closed)?);
    }

    let executable = executable.canonicalize()?;
    let is_readable = read.iter().chain(&write).any(|path| executable.starts_with(path));
    if !is_readable {
        let path = executable.display();
        let error = format!("a confined program may not read {path}: allow reading its folder");
        return Err(ProgramStartError::CannotRun(error));
    }

    Ok(Sandbox { read, write })
}

/// Returns the `SYSTEM_PATHS` that exist here and the `covey` command, leaving out `closed`.
fn system_paths(closed: &[PathBuf]) -> io::Result<Vec<PathBuf>> {
    let mut candidates = Vec::from(SYSTEM_PATHS.map(PathBuf::from));
    if let Ok(node) = env::current_exe() {
        candidates.push(node.with_file_name("covey"));
    }

    let mut paths = Vec::new();
    for candidate in candidates {
        if let Ok(path) = candidate.canonicalize() {
            add_without(&mut paths, path, closed)?;
        }
    }
    Ok(paths)
}

/// Refuses the start if one of the folders among `paths` contains a device file.
fn check_no_devices(paths: &[PathBuf]) -> Result<(), ProgramStartError> {
    for path in paths {
        if path.is_dir()
            && let Some(device) = find_device(path)?
        {
            let error = format!("a confined program cannot get the device {}", device.display());
            return Err(ProgramStartError::CannotRun(error));
        }
    }
    Ok(())
}

/// Returns a device file below `root` that the user of the node could reach.
///
/// A container may have left a device file in a data folder, for example for the disk. The engine
/// keeps the container from opening it, but Landlock admits every file of an allowed folder.
fn find_device(root: &Path) -> io::Result<Option<PathBuf>> {
    let mut folders = vec![root.to_owned()];
    while let Some(folder) = folders.pop() {
        let entries = match fs::read_dir(&folder) {
            Ok(entries) => entries,
            Err(error) if error.kind() == ErrorKind::NotFound || is_inaccessible(&folder) => {
                continue;
            }
            Err(error) => return Err(error),
        };

        for entry in entries {
            let entry = entry?;
            let kind = entry.file_type()?;
            if kind.is_block_device() || kind.is_char_device() {
                return Ok(Some(entry.path()));
            }
            if kind.is_dir() {
                folders.push(entry.path());
            }
        }
    }

    Ok(None)
}

/// Returns `true` for a folder that the user of the node can neither enter nor make accessible.
fn is_inaccessible(folder: &Path) -> bool {
    let is_foreign =
        fs::symlink_metadata(folder).is_ok_and(|metadata| metadata.uid() != geteuid().as_raw());
    is_foreign && access(folder, Access::EXEC_OK) == Err(Errno::ACCESS)
}

/// Adds `path` to `paths`; if it contains a `closed` folder, adds everything around that instead.
/// Landlock has no rule that denies a folder inside an allowed folder.
fn add_without(paths: &mut Vec<PathBuf>, path: PathBuf, closed: &[PathBuf]) -> io::Result<()> {
    if !closed.iter().any(|folder| folder.starts_with(&path)) {
        paths.push(path);
        return Ok(());
    }
    if closed.contains(&path) || !path.is_dir() {
        return Ok(());
    }

    for entry in fs::read_dir(&path)? {
        let entry = entry?;
        // A link could lead into a closed folder.
        if !entry.file_type()?.is_symlink() {
            add_without(paths, entry.path(), closed)?;
        }
    }
    Ok(())
}

/// Resolves and checks a path that the specification allows. Links are refused, because an earlier
/// run of the program may have planted them to gain access to other folders.
fn resolve_allowed_path(text: &str, closed: &[PathBuf]) -> Result<PathBuf, ProgramStartError> {
    let overlaps = |path: &Path| {
        closed
            .iter()
            .any(|folder| path.starts_with(folder) || folder.starts_with(path))
    };
    let problem = match Path::new(text).canonicalize() {
        Err(error) => error.to_string(),
        Ok(path) if overlaps(&path) => {
            "it would open the folder of Covey; choose a narrower folder".to_owned()
        }
        Ok(path) if path != Path::new(text) => {
            format!("it points to {}; use that path if you mean it", path.display())
        }
        Ok(path) => return Ok(path),
    };

    Err(ProgramStartError::CannotRun(format!("a confined program cannot get {text}: {problem}")))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn stated_path_never_opens_the_folder_of_the_node() {
        let (_root, root, home) = root_with_home();
        symlink(root.join("photos"), root.join("link")).unwrap();
        let closed = [home];
        let is_accepted =
            |path: &str| resolve_allowed_path(root.join(path).to_str().unwrap(), &closed).is_ok();

        assert!(is_accepted("photos") && is_accepted("photos/"));
        for path in ["", "apps", "apps/covey", "apps/covey/data", "link", "missing"] {
            assert!(!is_accepted(path), "{path}");
        }
    }

    #[test]
    fn system_folder_is_opened_around_the_folder_of_the_node() {
        let (_root, root, home) = root_with_home();
        symlink(&home, root.join("link")).unwrap();
        let mut paths = Vec::new();

        add_without(&mut paths, root.clone(), &[home]).unwrap();

        paths.sort();
        assert_eq!(paths, [root.join("apps/editor"), root.join("photos")]);
    }

    #[test]
    fn own_folder_with_a_device_is_refused() {
        let (_root, root, home) = root_with_home();
        symlink("/dev", root.join("photos/link")).unwrap();
        let plan_with = |folder: PathBuf| {
            let paths = RunPaths {
                home: home.clone(),
                disks: Vec::new(),
                scratch: root.join("scratch"),
                own: vec![folder],
                stated_folder: None,
            };
            plan(&Confinement::default(), &paths, Path::new("/bin/sh"))
        };

        assert!(plan_with(root.join("photos")).is_ok());
        assert!(matches!(plan_with(PathBuf::from("/dev")), Err(ProgramStartError::CannotRun(_))));
    }

    fn root_with_home() -> (tempfile::TempDir, PathBuf, PathBuf) {
        let folder = tempfile::tempdir().unwrap();
        let root = folder.path().canonicalize().unwrap();
        for path in ["apps/covey/data", "apps/editor", "photos"] {
            fs::create_dir_all(root.join(path)).unwrap();
        }
        let home = root.join("apps/covey");
        (folder, root, home)
    }
}
