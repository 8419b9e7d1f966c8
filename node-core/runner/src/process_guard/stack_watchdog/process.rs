//! Main loop of the watchdog, the helper process that stops stacks when their leases end.
//!
//! The loop has two phases. While the node lives, it follows the node's renewals. Afterwards, it
//! enforces the last leases until the watchdog of a new node takes over. Each request to the engine
//! runs on another thread, so that a slow engine does not delay the checks.

use std::{
    fs::{self, File, TryLockError},
    io::{self, BufRead as _},
    path::Path,
    sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender},
    thread::{self, Scope},
    time::{Duration, Instant},
};

use covey_os::clock;

use super::{Renewal, WatchedStack};
use crate::process_guard::engine::post;

/// Interval at which the leases are checked. One long timer would fire too late, because timers
/// stand still while the computer sleeps.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// A node that sends no renewal for this long counts as hanging. It may have paused containers for
/// a snapshot, so the watchdog resumes them.
const UNPAUSE_AFTER: Duration = Duration::from_secs(5);
/// Pause before a request is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which a stop is repeated. Containers may keep running while their engine restarts.
const RETRY_TIME: Duration = Duration::from_mins(1);
/// Content of the marker. The watchdog has no log, so the next node process logs this for it.
const STOP_REASON: &str = "Covey was not running, and another computer could take over";

/// Watches the stacks until the node has ended, and all leases have ended or were taken over.
pub(in crate::process_guard) fn run(folder: &Path) -> io::Result<()> {
    let lock = File::open(folder)?;
    let (sender, renewals) = mpsc::sync_channel(1);
    // The thread is detached, and ends when the input does.
    drop(thread::spawn(move || read_renewals(&sender)));

    thread::scope(|scope| {
        let mut last = follow_node(scope, &lock, &renewals);

        // The node has ended, possibly in the middle of a snapshot.
        let _unlocked = lock.unlock();
        unpause_all(scope, &last);

        while last.stacks.iter().any(|stack| stack.stop.is_some())
            && folder.exists()
            && !has_successor(&lock)
        {
            stop_expired(scope, &mut last);
            thread::sleep(CHECK_INTERVAL);
        }
    });

    Ok(())
}

/// Forwards the renewals from the standard input, and skips lines that cannot be parsed.
fn read_renewals(sender: &SyncSender<Renewal>) {
    for line in io::stdin().lock().lines().map_while(Result::ok) {
        let Ok(renewal) = serde_json::from_str(&line) else {
            continue;
        };
        if sender.send(renewal).is_err() {
            return;
        }
    }
}

/// Watches the stacks until the node has ended, and returns its last renewal.
fn follow_node<'a>(scope: &'a Scope<'a, '_>, lock: &File, renewals: &Receiver<Renewal>) -> Renewal {
    let mut last = Renewal::default();
    let mut has_unpaused = false;

    loop {
        match renewals.recv_timeout(CHECK_INTERVAL) {
            Ok(renewal) => {
                // The lock tells the watchdog of the previous node that it may end.
                if renewal.is_decided && !last.is_decided {
                    let _unsupported = lock.lock_shared();
                }

                last = renewal;
                has_unpaused = false;
            }
            Err(RecvTimeoutError::Timeout) => {
                if !has_unpaused && clock::uptime() > last.at + UNPAUSE_AFTER {
                    has_unpaused = true;
                    unpause_all(scope, &last);
                }

                stop_expired(scope, &mut last);
            }
            Err(RecvTimeoutError::Disconnected) => return last,
        }
    }
}

/// Returns `true` if the watchdog of a later node holds the lock.
fn has_successor(lock: &File) -> bool {
    let is_taken = matches!(lock.try_lock(), Err(TryLockError::WouldBlock));
    let _unlocked = lock.unlock();
    is_taken
}

/// Resumes all containers. The engine may still be executing the node's last pause request, which
/// would take effect after the first attempt, so a second attempt follows.
fn unpause_all<'a>(scope: &'a Scope<'a, '_>, renewal: &Renewal) {
    for stack in renewal.stacks.iter().cloned() {
        scope.spawn(move || {
            for delay in [Duration::ZERO, RETRY_INTERVAL] {
                thread::sleep(delay);
                for id in &stack.containers {
                    let _not_paused = post(&stack.socket, id, "unpause");
                }
            }
        });
    }
}

/// Stops the stacks whose leases have ended. All services stop at once, because the time until the
/// takeover is too short for their usual order.
fn stop_expired<'a>(scope: &'a Scope<'a, '_>, renewal: &mut Renewal) {
    let now = clock::uptime();
    for WatchedStack { socket, containers, marker, stop } in &mut renewal.stacks {
        // Taking the lease out ensures that the stack is stopped only once.
        let Some((_, grace)) = stop.take_if(|(lease_end, _)| *lease_end <= now) else {
            continue;
        };

        // The marker tells the node that the watchdog stopped the stack. Another thread creates
        // it, because the node may be silent due to a hanging disk, which must not delay the stop.
        let marker = marker.clone();
        scope.spawn(move || drop(fs::write(marker, STOP_REASON)));

        for id in &*containers {
            let (socket, id) = (socket.clone(), id.clone());
            scope.spawn(move || stop_container(&socket, &id, grace));
        }
    }
}

/// Stops a container, and retries for a while if its engine does not respond.
fn stop_container(socket: &Path, id: &str, grace: Duration) {
    let start = Instant::now();
    let action = format!("stop?t={}", grace.as_secs());

    // A paused container could not react to the signal to stop.
    let _not_paused = post(socket, id, "unpause");
    while post(socket, id, &action).is_err() && start.elapsed() < RETRY_TIME {
        thread::sleep(RETRY_INTERVAL);
    }
}
