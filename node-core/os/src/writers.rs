//! Detection of other processes that still use a folder.
//!
//! A process can keep writing to a file whose folder has been removed, and that data is lost
//! without any error. A node therefore looks for such processes before it replaces or removes a
//! folder. The search reads `/proc`, and finds nothing on systems other than Linux.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process, thread,
    time::Duration,
};

/// Time that an exiting process is given to close its files.
const CLOSE_TIME: Duration = Duration::from_millis(500);

/// Verifies that no other process has a file below `dir` open for writing. Blocks.
///
/// This works only on Linux, and only `root` sees the files that other users have open.
///
/// # Errors
///
/// `ResourceBusy` with the process and the file.
pub fn check_none_in(dir: &Path) -> io::Result<()> {
    let Ok(dir) = dir.canonicalize() else { return Ok(()) };
    if find(&dir).is_none() {
        return Ok(());
    }

    // The writer may be about to exit, so it gets a moment before the check fails.
    thread::sleep(CLOSE_TIME);
    match find(&dir) {
        Some(problem) => Err(io::Error::new(io::ErrorKind::ResourceBusy, problem)),
        None => Ok(()),
    }
}

/// Returns `true` if a process has its working directory in `dir`, or may have `dir` mounted, as a
/// container does. Such a process would keep using the folder even after a rename. Blocks.
///
/// As in [`check_none_in`], only `root` sees the working directories of other users' processes.
#[must_use]
pub fn is_entered(dir: &Path) -> bool {
    let Ok(dir) = dir.canonicalize() else { return false };
    let Ok(processes) = fs::read_dir("/proc") else {
        return false;
    };

    // The source of a mount is listed relative to its file system (`proc_pid_mountinfo(5)`), so
    // only the last two components of the path are searched for.
    let grandparent = dir.ancestors().nth(2);
    let tail = grandparent
        .and_then(|base| dir.strip_prefix(base).ok())
        .unwrap_or(&dir);

    for process in processes.flatten() {
        let mounts = fs::read_to_string(process.path().join("mountinfo")).unwrap_or_default();
        if mounts.contains(&*tail.to_string_lossy()) {
            return true;
        }

        if let Ok(cwd) = process.path().join("cwd").read_link()
            && cwd.starts_with(&dir)
        {
            return true;
        }
    }

    false
}

/// Finds another process that writes to a file below `dir`, and describes it for the user.
fn find(dir: &Path) -> Option<String> {
    for entry in fs::read_dir("/proc").ok()?.flatten() {
        let Ok(id) = entry.file_name().to_string_lossy().parse::<u32>() else {
            continue;
        };
        if id == process::id() {
            continue;
        }

        if let Some(file) = written_file(&entry.path(), dir) {
            let name = fs::read_to_string(entry.path().join("comm")).unwrap_or_default();
            return Some(format!(
                "{} (process {id}) is writing to {}; let it finish, or close it",
                name.trim(),
                file.strip_prefix(dir).unwrap_or(&file).display()
            ));
        }
    }

    None
}

/// Returns a file below `dir` that a process has open for writing. `process_dir` is the folder of
/// that process in `/proc`.
fn written_file(process_dir: &Path, dir: &Path) -> Option<PathBuf> {
    for link in fs::read_dir(process_dir.join("fd")).ok()?.flatten() {
        let Ok(file) = link.path().read_link() else { continue };
        if !file.starts_with(dir) || !file.is_file() {
            continue;
        }

        // The mode of the link tells how the file was opened, see `proc_pid_fd(5)`.
        if link
            .metadata()
            .is_ok_and(|metadata| !metadata.permissions().readonly())
        {
            return Some(file);
        }
    }

    None
}
