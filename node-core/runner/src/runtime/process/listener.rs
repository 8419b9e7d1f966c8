//! Checks that it really is the agent's program that listens at the agent's port.
//!
//! Some time passes between choosing a port number and the program binding it. Any user of the
//! computer could take the port meanwhile, and would then receive the agent's requests. The check
//! therefore looks for the listening socket among the open files of the program's processes.

use std::{fs, io::ErrorKind, time::Duration};

use covey_os::{
    sockets::{self, TcpSocketEntry},
    task::spawn_blocking,
};
use tokio::time::sleep;

use super::tree::{self, Pid};

/// Owner of the listener at a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PortOwner {
    /// No process listens yet, or the lookup has failed.
    Vacant,
    /// The program, or a process that it started.
    Program,
    /// Another process, whose socket has this inode.
    Other(u64),
    /// The system does not list its sockets.
    Unlisted,
}

/// Waits until a process listens at `port` of loopback. Returns `false` if that process does not
/// belong to the program with the process group `group`.
pub(crate) async fn is_own_listener(port: u16, group: Pid, interval: Duration) -> bool {
    let mut previous = PortOwner::Vacant;
    loop {
        let lookup = spawn_blocking(move || owner_of(port, group.as_raw_pid()));
        match lookup.await.unwrap_or(PortOwner::Vacant) {
            PortOwner::Program | PortOwner::Unlisted => return true,
            // A lookup may miss a process that forks or closes its socket at that moment, so the
            // same foreign socket has to be seen twice in a row.
            owner @ PortOwner::Other(_) if owner == previous => return false,
            owner => previous = owner,
        }

        sleep(interval).await;
    }
}

/// Finds out who listens at `port`. It lists all sockets at that port, and removes those that the
/// program holds. Any socket that remains belongs to someone else.
fn owner_of(port: u16, group: i32) -> PortOwner {
    let mut listeners = match sockets::loopback_listeners(port) {
        Err(error) if error.kind() == ErrorKind::NotFound => return PortOwner::Unlisted,
        Ok(listeners) if !listeners.is_empty() => listeners,
        _ => return PortOwner::Vacant,
    };

    // Listeners of `root` (user 0) are accepted, unless the node itself runs as `root`. If the
    // program calls `docker run -p`, it is Docker's daemon that listens on its behalf.
    listeners.retain(|listener| listener.user != 0 || listener.is_of_this_user());

    // Most programs listen in their first process. Trying that process first usually saves reading
    // the table of all processes.
    remove_held(&mut listeners, group);
    if !listeners.is_empty() {
        let Ok(family) = tree::family(group) else {
            return PortOwner::Vacant;
        };
        for process in family.into_keys() {
            remove_held(&mut listeners, process);
        }
    }

    match listeners.first() {
        Some(foreign) => PortOwner::Other(foreign.inode),
        None => PortOwner::Program,
    }
}

/// Removes the listeners that `process` holds.
fn remove_held(listeners: &mut Vec<TcpSocketEntry>, process: i32) {
    match sockets::inodes_of(process) {
        Ok(inodes) => listeners.retain(|listener| !inodes.contains(&listener.inode)),
        // A process with other privileges hides its descriptors, so only the user is compared.
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            let user = user_of(process);
            listeners.retain(|listener| !listener.is_of_this_user() && Some(listener.user) != user);
        }
        // The process may have ended meanwhile.
        Err(_) => {}
    }
}

/// Returns the id of the user who runs a process.
fn user_of(process: i32) -> Option<u32> {
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let ids = status.lines().find_map(|line| line.strip_prefix("Uid:"))?;
    ids.split_whitespace().next()?.parse().ok()
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::{net::TcpListener, process::Stdio};

    use tokio::process::Command;

    use super::*;
    use crate::runtime::process::tree::group_of;

    #[tokio::test]
    async fn listener_of_another_process_is_not_the_program() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let mut command = Command::new("cat");
        let program = command
            .stdin(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let interval = Duration::from_millis(1);

        assert!(is_own_listener(port, rustix::process::getpid(), interval).await);
        assert!(!is_own_listener(port, group_of(&program).unwrap(), interval).await);
    }
}
