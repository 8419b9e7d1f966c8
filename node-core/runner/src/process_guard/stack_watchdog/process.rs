//! Main loop of the watchdog.

use std::{
    fs::{File, TryLockError},
    io::{self, BufRead as _},
    path::Path,
    sync::mpsc::{self, Receiver, RecvTimeoutError},
    thread::{self, Scope},
    time::{Duration, Instant},
};

use covey_os::clock;

use super::{Renewal, WatchedStack};
use crate::process_guard::unix::post;

/// Interval of the checks. Timers do not count the time for which the computer sleeps.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// Silence from which a node counts as hanging, so that it will not end a pause.
const THAW_AFTER: Duration = Duration::from_secs(5);
/// Pause before a request is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which a stop is repeated. Containers may keep running while their engine restarts.
const RETRY_TIME: Duration = Duration::from_mins(1);

/// Watches the stacks until the node has ended, and all leases have ended or were taken over.
pub(in crate::process_guard) fn run(folder: &Path) -> io::Result<()> {
    let lock = File::open(folder)?;
    let (sender, renewals) = mpsc::sync_channel(1);
    // The thread is detached, and ends when the input does.
    drop(thread::spawn(move || {
        let lines = io::stdin().lock().lines().map_while(Result::ok);
        lines.filter_map(|line| serde_json::from_str(&line).ok()).try_for_each(|it| sender.send(it))
    }));

    thread::scope(|scope| {
        let mut last = follow_node(scope, &lock, &renewals);
        let _unlocked = lock.unlock();
        thaw(scope, &last);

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

/// Watches the stacks until the node has ended, and returns its last renewal.
fn follow_node<'a>(scope: &'a Scope<'a, '_>, lock: &File, renewals: &Receiver<Renewal>) -> Renewal {
    let mut last = Renewal::default();
    let mut is_thawed = false;
    loop {
        match renewals.recv_timeout(CHECK_INTERVAL) {
            Ok(renewal) => {
                if renewal.is_decided && !last.is_decided {
                    let _unsupported = lock.lock_shared();
                }
                (last, is_thawed) = (renewal, false);
            }
            Err(RecvTimeoutError::Timeout) => {
                if !is_thawed && clock::uptime() > last.at + THAW_AFTER {
                    is_thawed = true;
                    thaw(scope, &last);
                }
                stop_expired(scope, &mut last);
            }
            Err(RecvTimeoutError::Disconnected) => return last,
        }
    }
}

fn has_successor(lock: &File) -> bool {
    let is_taken = matches!(lock.try_lock(), Err(TryLockError::WouldBlock));
    let _unlocked = lock.unlock();
    is_taken
}

/// Resumes all containers, twice, because the engine may still be executing a pause.
fn thaw<'a>(scope: &'a Scope<'a, '_>, renewal: &Renewal) {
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
        let Some((_, grace)) = stop.take_if(|(at, _)| *at <= now) else { continue };

        // A disk that hangs may be the reason for the silence, and must not delay the stop.
        let marker = marker.clone();
        scope.spawn(move || drop(File::create(marker)));
        for id in &*containers {
            let (socket, id) = (socket.clone(), id.clone());
            scope.spawn(move || stop_container(&socket, &id, grace));
        }
    }
}

fn stop_container(socket: &Path, id: &str, grace: Duration) {
    let start = Instant::now();
    let action = format!("stop?t={}", grace.as_secs());
    let _not_paused = post(socket, id, "unpause");
    while post(socket, id, &action).is_err() && start.elapsed() < RETRY_TIME {
        thread::sleep(RETRY_INTERVAL);
    }
}
