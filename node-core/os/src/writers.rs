//! Other processes that write to a folder. What they write after its removal is lost without an error.

use std::{fs, io, path::Path, process, thread, time::Duration};

/// Time in which a process that is ending closes its files.
const CLOSE_TIME: Duration = Duration::from_millis(500);

/// Verifies that no other process has a file below `dir` open for writing. Blocks.
///
/// Only Linux lists the open files, and those of other users only to `root`.
///
/// # Errors
///
/// `ResourceBusy` with the process and the file.
pub fn check_none_in(dir: &Path) -> io::Result<()> {
    let Ok(dir) = dir.canonicalize() else { return Ok(()) };
    if find(&dir).is_none() {
        return Ok(());
    }

    thread::sleep(CLOSE_TIME);
    find(&dir).map_or(Ok(()), |problem| Err(io::Error::new(io::ErrorKind::ResourceBusy, problem)))
}

/// Returns `true` if a process would still reach `dir` after a rename: it has its current folder
/// there, or may have it mounted. Blocks.
///
/// Current folders are as visible as the files of [`check_none_in`].
#[must_use]
pub fn is_entered(dir: &Path) -> bool {
    let Ok(dir) = dir.canonicalize() else { return false };
    // The source of a mount is listed relative to its file system, see `proc_pid_mountinfo(5)`.
    let tail = dir.ancestors().nth(2).and_then(|base| dir.strip_prefix(base).ok()).unwrap_or(&dir);

    fs::read_dir("/proc").into_iter().flatten().flatten().any(|process| {
        let mounts = fs::read_to_string(process.path().join("mountinfo")).unwrap_or_default();
        mounts.contains(&*tail.to_string_lossy())
            || process.path().join("cwd").read_link().is_ok_and(|cwd| cwd.starts_with(&dir))
    })
}

/// Describes a writer. The mode of a link in `fd` is that of the open file, see `proc_pid_fd(5)`.
fn find(dir: &Path) -> Option<String> {
    for entry in fs::read_dir("/proc").ok()?.flatten() {
        let id = entry.file_name().to_str().and_then(|name| name.parse::<u32>().ok());
        let Some(id) = id.filter(|id| *id != process::id()) else { continue };

        for link in fs::read_dir(entry.path().join("fd")).into_iter().flatten().flatten() {
            if let Ok(file) = link.path().read_link()
                && file.starts_with(dir)
                && file.is_file()
                && link.metadata().is_ok_and(|metadata| !metadata.permissions().readonly())
            {
                let name = fs::read_to_string(entry.path().join("comm")).unwrap_or_default();
                return Some(format!(
                    "{} (process {id}) is writing to {}; let it finish, or close it",
                    name.trim(),
                    file.strip_prefix(dir).unwrap_or(&file).display()
                ));
            }
        }
    }
    None
}
