//! Finds and kills the daemons that programs leave behind on Linux.
//!
//! A daemon leaves the process group of its program, so killing the group misses it. It still has
//! the program's *mark*: a number that the guard gives each program, and that all descendants
//! inherit. The mark consists of the process ids of the node and of the program.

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

/// Kills all descendants of the given programs. A program's id in `groups` is both its process id
/// and its group id, and `node` is the process id of the node that started it.
pub(super) fn kill_daemons(node: u32, groups: &[i32]) {
    let marks: Vec<u64> = groups
        .iter()
        .map(|group| mark_of(node, group.unsigned_abs()))
        .collect();
    if !marks.is_empty() {
        kill_marked(|_, mark| marks.contains(&mark));
    }
}

/// Kills the processes that a dead node has left behind, if their working folder or an open file is
/// below `folder`. Normally the guard kills them, but it may have died together with its node.
pub(crate) fn kill_orphans_below(folder: &Path) {
    let Ok(folder) = folder.canonicalize() else { return };

    kill_marked(|id, mark| node_of_mark(mark).is_some_and(is_dead) && uses_folder(id, &folder));
}

/// Returns `true` if an open file or the working folder of a process is below `folder`.
fn uses_folder(process: i32, folder: &Path) -> bool {
    if let Ok(files) = fs::read_dir(format!("/proc/{process}/fd"))
        && files.flatten().any(|file| points_below(&file.path(), folder))
    {
        return true;
    }

    points_below(Path::new(&format!("/proc/{process}/cwd")), folder)
}

fn points_below(link: &Path, folder: &Path) -> bool {
    link.read_link().is_ok_and(|target| target.starts_with(folder))
}

/// Returns the mark of a process, which is stored in its otherwise unused limit on file locks.
pub(crate) fn read_mark(process: i32) -> Option<u64> {
    let limits = fs::read_to_string(format!("/proc/{process}/limits")).ok()?;
    let locks = limits.lines().find_map(|line| line.strip_prefix("Max file locks"))?;
    locks.split_whitespace().next()?.parse().ok()
}

/// Returns `true` for a process that has ended, even if its parent has not reaped it.
pub(crate) fn is_dead(process: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    // The state follows the program's name: `Z` for a zombie, and `X` for a dead process.
    stat.rsplit_once(") ")
        .is_none_or(|(_, state)| state.starts_with(['Z', 'X']))
}

/// Kills the processes that are selected by their id and mark. Repeats until none is left, because
/// they may fork meanwhile.
fn kill_marked(is_selected: impl Fn(i32, u64) -> bool) {
    // If this node was itself started by a program, it has that program's mark, which is spared.
    let own_mark = read_mark(process::id().cast_signed());
    let deadline = Instant::now() + KILL_TIMEOUT;

    loop {
        let mut targets = Vec::new();
        for id in process_ids() {
            if let Some(mark) = read_mark(id)
                && Some(mark) != own_mark
                && is_selected(id, mark)
                && !is_dead(id)
                && let Some(target) = Pid::from_raw(id)
            {
                targets.push(target);
            }
        }

        for id in &targets {
            let _gone_already = kill_process(*id, Signal::KILL);
        }

        if targets.is_empty() || Instant::now() > deadline {
            return;
        }
        thread::sleep(CHECK_INTERVAL);
    }
}

fn process_ids() -> Vec<i32> {
    let Ok(entries) = fs::read_dir("/proc") else {
        return Vec::new();
    };
    entries
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .collect()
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
