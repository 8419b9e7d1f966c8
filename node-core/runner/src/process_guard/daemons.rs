//! Daemons that their node can no longer end, found by the mark of their program on Linux.

use std::{
    fs,
    path::Path,
    process, thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};

use super::linux::{mark_of, node_of_mark};

/// Timeout for killed processes to end. They execute no more code, but finish their pending I/O.
const KILL_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval of the checks that they have ended, each of which reads a file of every process.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Kills all processes that the leaders of `groups` have started as programs of the process `node`.
pub(super) fn kill_daemons(node: u32, groups: &[i32]) {
    let marks: Vec<u64> = groups.iter().map(|group| mark_of(node, group.unsigned_abs())).collect();
    if !marks.is_empty() {
        kill_marked(|_, mark| marks.contains(&mark));
    }
}

/// Kills the processes of a dead node that work below `folder`, or have a file open there. They are
/// left if the guard was killed together with its node.
pub(crate) fn kill_orphans_below(folder: &Path) {
    let Ok(folder) = folder.canonicalize() else { return };
    let uses_folder = |id: i32| {
        let files = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
        let mut links = files.map(|file| file.path()).chain([format!("/proc/{id}/cwd").into()]);
        links.any(|link| link.read_link().is_ok_and(|path| path.starts_with(&folder)))
    };
    kill_marked(|id, mark| node_of_mark(mark).is_some_and(is_dead) && uses_folder(id));
}

/// Returns the mark of a process, which the guard stores in the otherwise unused limit on file locks.
pub(crate) fn read_mark(process: i32) -> Option<u64> {
    let limits = fs::read_to_string(format!("/proc/{process}/limits")).ok()?;
    let locks = limits.lines().find_map(|line| line.strip_prefix("Max file locks"))?;
    locks.split_whitespace().next()?.parse().ok()
}

/// Returns `true` for a process that has ended, even if its parent has not reaped it.
pub(crate) fn is_dead(process: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    stat.rsplit_once(") ").is_none_or(|(_, state)| state.starts_with(['Z', 'X']))
}

/// Kills the processes that are selected by their id and mark. Repeats until none is left, because
/// they may fork meanwhile.
fn kill_marked(is_selected: impl Fn(i32, u64) -> bool) {
    // A program may have started this node.
    let own_mark = read_mark(process::id().cast_signed());
    let is_target = |id: &i32| {
        read_mark(*id).is_some_and(|mark| Some(mark) != own_mark && is_selected(*id, mark))
            && !is_dead(*id)
    };

    let deadline = Instant::now() + KILL_TIMEOUT;
    loop {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let ids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        let targets: Vec<Pid> = ids.filter(is_target).filter_map(Pid::from_raw).collect();
        for id in &targets {
            let _gone_already = kill_process(*id, Signal::KILL);
        }
        if targets.is_empty() || Instant::now() > deadline {
            return;
        }
        thread::sleep(CHECK_INTERVAL);
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::Read as _,
        process::{Child, Command, Stdio},
    };

    use super::*;

    /// Above the highest process id of Linux.
    const DEAD_NODE: u32 = 1 << 23;

    #[test]
    fn only_daemons_of_the_stated_folder_or_program_are_killed() {
        let [folder, elsewhere] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let mut orphan = daemon(DEAD_NODE, folder.path());
        let mut other_orphan = daemon(DEAD_NODE, elsewhere.path());
        let mut supervised = daemon(process::id(), folder.path());

        kill_orphans_below(folder.path());
        assert!(!orphan.wait().unwrap().success());
        assert!(other_orphan.try_wait().unwrap().is_none());

        kill_daemons(DEAD_NODE, &[process::id().cast_signed()]);
        assert!(!other_orphan.wait().unwrap().success());
        assert!(supervised.wait().unwrap().success());
    }

    /// Starts a marked process, which succeeds once it is waited for.
    fn daemon(node: u32, folder: &Path) -> Child {
        let mut command = Command::new("prlimit");
        command.arg(format!("--locks={}:", mark_of(node, process::id())));
        command.args(["sh", "-c", "echo; exec cat"]).current_dir(folder);
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        child
    }
}
