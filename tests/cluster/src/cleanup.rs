//! Cleanup after killed tests.

use std::{
    env, fs,
    io::{self, ErrorKind},
    path::Path,
    process::Command,
    time::Duration,
};

use rustix::process::{Pid, Signal, kill_process};

/// Folder in which iproute2 registers namespaces.
pub(crate) const NAMESPACES: &str = "/run/netns";

/// Name prefix of all test namespaces and disk images. The id of their process follows.
pub(crate) const PREFIX: &str = "covey-";

/// Name prefixes of the folders of nodes and of container engines.
pub(crate) const NODE_FOLDER: &str = "covey-node-";
pub(crate) const ENGINE_FOLDER: &str = "covey-engine-";

/// Time for which the folders of failed and killed tests are kept for investigation.
const RETENTION: Duration = Duration::from_hours(24);

/// Maximum number of attempts to remove a folder to which agents still write.
const MAX_REMOVAL_ATTEMPTS: usize = 100;

/// Removes the namespaces and disks of ended test processes, with their nodes, and old folders.
pub(crate) fn sweep() {
    remove_abandoned_disks();
    remove_old_folders();
    let Ok(names) = fs::read_dir(NAMESPACES) else { return };
    for name in names.flatten() {
        let Ok(name) = name.file_name().into_string() else {
            continue;
        };
        if is_abandoned(&name) {
            remove(&name);
        }
    }
}

/// Unmounts the disks of ended test processes. The kernel frees each loop device with its last user.
fn remove_abandoned_disks() {
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap_or_default();
    for line in mounts.lines().filter_map(|line| line.strip_prefix("/dev/loop")) {
        let mut fields = line.split(' ');
        let (Some(number), Some(folder)) = (fields.next(), fields.next()) else {
            continue;
        };

        let image = fs::read_to_string(format!("/sys/block/loop{number}/loop/backing_file"));
        let image = image.unwrap_or_default();
        let name = image.rsplit('/').next().unwrap_or_default();
        if name.contains(".image") && is_abandoned(name) {
            // Another test may do the same at this moment.
            drop(Command::new("umount").args(["--lazy", folder]).output());
        }
    }
}

fn remove_old_folders() {
    for entry in fs::read_dir(env::temp_dir()).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        let modified = entry.metadata().and_then(|metadata| metadata.modified());
        let age = modified.ok().and_then(|modified| modified.elapsed().ok());
        if [NODE_FOLDER, ENGINE_FOLDER]
            .iter()
            .any(|prefix| name.starts_with(prefix))
            && age > Some(RETENTION)
        {
            // Another test may do the same at this moment.
            drop(fs::remove_dir_all(entry.path()));
        }
    }
}

/// Removes the folder of a node, with retries. Agents may still write to the folder: the node's own
/// agents end a moment after the node, and agents of other nodes use files that a test has placed
/// there.
pub(crate) fn remove_folder(folder: &Path) {
    let is_not_empty = |error: io::Error| error.kind() == ErrorKind::DirectoryNotEmpty;
    let _removed =
        (0..MAX_REMOVAL_ATTEMPTS).any(|_| !fs::remove_dir_all(folder).is_err_and(is_not_empty));
}

/// Returns `true` if the process that created the namespace or disk image of this name has ended.
fn is_abandoned(name: &str) -> bool {
    creator_pid(name).is_some_and(|pid| !Path::new("/proc").join(pid.to_string()).exists())
}

fn creator_pid(name: &str) -> Option<u32> {
    name.strip_prefix(PREFIX)?.split('-').next()?.parse().ok()
}

/// Kills the processes in a namespace and removes it. Errors are ignored: another test may do the
/// same at this moment.
pub(crate) fn remove(namespace: &str) {
    for pid in pids_in(namespace) {
        let _gone = kill_process(pid, Signal::KILL);
    }
    drop(Command::new("ip").args(["netns", "del", namespace]).output());
}

/// Returns the processes in a namespace.
pub(crate) fn pids_in(namespace: &str) -> Vec<Pid> {
    let pids = Command::new("ip").args(["netns", "pids", namespace]).output();
    let pids = pids.map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
    let parse = |line: &str| Pid::from_raw(line.trim().parse().ok()?);
    pids.unwrap_or_default().lines().filter_map(parse).collect()
}
