//! Detection of other processes that still use a folder.
//!
//! A process can keep writing to a file whose folder has been removed, and that data is lost
//! without any error. A node therefore looks for such processes before it replaces or removes a
//! folder. The search reads `/proc`, and finds nothing on systems other than Linux.

#[cfg(target_os = "linux")]
use std::collections::BTreeSet;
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
                file.trim_prefix(dir).display()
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

/// Returns the inode numbers of all files that a process has open for writing, or mapped as shared
/// memory, on any disk. `proc_dir` is the path of `/proc`. Blocks.
///
/// Processes that this one may not inspect are left out. Returns `None` if one of them is its
/// descendant, such as a program with file capabilities, or if `/proc` cannot be read.
#[cfg(target_os = "linux")]
#[must_use]
pub fn written_inodes(proc_dir: &Path) -> Option<BTreeSet<u64>> {
    let own_id: u32 = proc_dir.join("self").read_link().ok()?.to_str()?.parse().ok()?;
    let mut inodes = BTreeSet::new();

    // A second pass finds a file that moved to another process or descriptor during the first.
    for _ in 0..2 {
        for entry in fs::read_dir(proc_dir).ok()? {
            let entry = entry.ok()?;
            let Ok(id) = entry.file_name().to_string_lossy().parse::<u32>() else {
                continue;
            };
            let Err(error) = add_written_inodes(&entry.path(), &mut inodes) else {
                continue;
            };

            let is_harmless = if error.kind() == io::ErrorKind::PermissionDenied {
                let mut line = std::iter::successors(Some(id), |id| parent_of(proc_dir, *id));
                !line.any(|ancestor| ancestor == own_id)
            } else {
                is_gone(&error)
            };
            if !is_harmless {
                return None;
            }
        }
    }

    Some(inodes)
}

/// Does the work of [`written_inodes`] for one process. Descriptors come first, because a program
/// may map a file and then close it.
#[cfg(target_os = "linux")]
fn add_written_inodes(process_dir: &Path, inodes: &mut BTreeSet<u64>) -> io::Result<()> {
    for link in fs::read_dir(process_dir.join("fd"))? {
        match written_inode(process_dir, &link?) {
            Err(error) if is_gone(&error) => {}
            inode => inodes.extend(inode?),
        }
    }

    // The fields are address, permissions, offset, device and inode, see `proc_pid_maps(5)`.
    let maps = fs::read(process_dir.join("maps"))?;
    for line in String::from_utf8_lossy(&maps).lines() {
        let mut fields = line.split(' ');
        if fields.nth(1).is_some_and(|permissions| permissions.ends_with('s')) {
            inodes.extend(fields.nth(2).and_then(|inode| inode.parse::<u64>().ok()));
        }
    }

    Ok(())
}

/// Returns the inode number behind a link in `fd`, if that is a file which is open for writing.
#[cfg(target_os = "linux")]
fn written_inode(process_dir: &Path, link: &fs::DirEntry) -> io::Result<Option<u64>> {
    use std::os::unix::fs::MetadataExt as _;

    if link.metadata()?.permissions().readonly() || !link.path().read_link()?.is_absolute() {
        return Ok(None);
    }

    // Asking the file itself may block on a dead network share, but is the only way before
    // Linux 5.14.
    let info = fs::read(process_dir.join("fdinfo").join(link.file_name()))?;
    let listed: Option<u64> = String::from_utf8_lossy(&info)
        .lines()
        .find_map(|line| line.strip_prefix("ino:")?.trim().parse().ok());
    Ok(listed.or_else(|| fs::metadata(link.path()).ok().map(|file| file.ino())))
}

/// Returns the parent of a process; `None` if the process is exiting or has ended.
#[cfg(target_os = "linux")]
fn parent_of(proc_dir: &Path, id: u32) -> Option<u32> {
    let status = fs::read(proc_dir.join(format!("{id}/status"))).ok()?;
    let status = String::from_utf8_lossy(&status);

    // An exiting process gives up its memory first.
    if !status.contains("\nVmSize:") {
        return None;
    }
    status
        .lines()
        .find_map(|line| line.strip_prefix("PPid:")?.trim().parse().ok())
}

/// Returns `true` if a process has ended, or has closed the descriptor in question.
#[cfg(target_os = "linux")]
fn is_gone(error: &io::Error) -> bool {
    use rustix::io::Errno;

    matches!(Errno::from_io_error(error), Some(Errno::NOENT | Errno::SRCH))
}
