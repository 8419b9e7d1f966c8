//! Sleep, log-off, shutdown and battery on Windows (Microsoft, *System Power Management Events*).
//!
//! The system announces these events to windows, and waits while a window handles the message. The
//! process therefore opens an invisible window of size zero.

use std::{
    sync::{LazyLock, mpsc},
    thread,
    time::Duration,
};

use covey_os::task::spawn_blocking;
use tokio::{
    sync::{broadcast, oneshot},
    time::sleep,
};
use windows::System::Power::{BatteryStatus, PowerManager};
use windows_window::Window;

use super::transition;
use crate::{
    base::{Base, requests::DriverRequest},
    power::Workload,
};

/// Timeout of a hand-over before a sleep, for which the system waits two seconds.
const SLEEP_TIMEOUT: Duration = Duration::from_millis(1_500);
/// Time for which the system waits at a shutdown, before it offers to kill a process.
const SHUTDOWN_DELAY: Duration = Duration::from_secs(5);
/// Timeout of a hand-over before a shutdown. The rest of `SHUTDOWN_DELAY` is for stopping the node.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between checks for running jobs; a computer idles at least a minute before it sleeps.
const JOB_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Capacity of the queue of announcements: one of each kind. A full queue drops the oldest.
const QUEUE_CAPACITY: usize = 3;

/// Announcements for the nodes of this process. The window opens on first use, and never closes.
static ANNOUNCEMENTS: LazyLock<broadcast::Sender<PowerMessage>> = LazyLock::new(|| {
    if let Err(error) = thread::Builder::new().name("power".to_owned()).spawn(run_window) {
        tracing::warn!(%error, "sleep and shutdown are not announced");
    }
    broadcast::Sender::new(QUEUE_CAPACITY)
});

/// Announcement of the system.
#[derive(Clone)]
enum PowerMessage {
    /// The computer sleeps once the sender is dropped.
    Sleep(mpsc::SyncSender<()>),
    Wake,
    /// The user logs off, or the computer shuts down.
    Shutdown,
}

/// Returns `true` if a battery powers this machine.
pub(crate) fn has_battery() -> bool {
    PowerManager::BatteryStatus().is_ok_and(|status| status != BatteryStatus::NotPresent)
}

/// Follows the announcements and the jobs until the task is aborted.
pub(super) async fn follow(base: Base, workload: Workload) {
    tokio::join!(follow_announcements(&base), follow_workload(&workload));
}

/// Hands the agents over before each sleep, and stops the node at a log-off or shutdown.
async fn follow_announcements(base: &Base) {
    let mut events = ANNOUNCEMENTS.subscribe();
    loop {
        match events.recv().await {
            Ok(PowerMessage::Sleep(delay)) => {
                transition::suspend(base, SLEEP_TIMEOUT).await;
                drop(delay);
            }
            Ok(PowerMessage::Wake) => transition::resume(base).await,
            Ok(PowerMessage::Shutdown) => break,
            Err(_lagged) => {}
        }
    }

    transition::hand_over(base, SHUTDOWN_TIMEOUT).await;
    base.requests
        .send(DriverRequest::Stop { reason: "the computer shuts down".to_owned() })
        .await;
}

/// Prevents the idle sleep of the computer while it runs a job or a backup.
async fn follow_workload(workload: &Workload) {
    loop {
        while !workload.is_any_running() {
            sleep(JOB_CHECK_INTERVAL).await;
        }

        // A request to stay awake belongs to the thread that makes it, so a thread holds it until
        // `_running` is dropped at the end of this iteration.
        let (_running, ended) = oneshot::channel::<()>();
        drop(spawn_blocking(move || match keepawake::Builder::default().idle(true).create() {
            Ok(_request) => {
                let _ended = ended.blocking_recv();
            }
            Err(error) => tracing::warn!(%error, "computer may sleep during a job"),
        }));

        while workload.is_any_running() {
            sleep(JOB_CHECK_INTERVAL).await;
        }
    }
}

/// Opens the invisible window and runs its message loop on the current thread.
fn run_window() {
    /// `WS_POPUP | WS_DISABLED`: no frame, and no input.
    const STYLE: u32 = 0x8800_0000;
    /// `WS_EX_NOACTIVATE | WS_EX_TOOLWINDOW`: no focus, and no entry in the taskbar.
    const EXTENDED_STYLE: u32 = 0x0800_0080;

    let window = Window::new("Covey node")
        .size(0, 0)
        .style(STYLE)
        .ex_style(EXTENDED_STYLE);
    match window
        .on_message(|_, message, parameter, _| on_message(message, parameter))
        .create()
    {
        Ok(_window) => windows_window::run(),
        Err(error) => tracing::warn!(%error, "sleep and shutdown are not announced"),
    }
}

/// Handles a message to the window; `None` leaves it to the system.
fn on_message(message: u32, parameter: usize) -> Option<isize> {
    const WM_CLOSE: u32 = 0x10;
    const WM_ENDSESSION: u32 = 0x16;
    const WM_POWERBROADCAST: u32 = 0x218;
    const PBT_APMSUSPEND: usize = 0x4;
    const PBT_APMRESUMEAUTOMATIC: usize = 0x12;

    // Sending an announcement fails only if no node is listening, so errors are ignored.
    match (message, parameter) {
        (WM_POWERBROADCAST, PBT_APMSUSPEND) => {
            let (delay, handed_over) = mpsc::sync_channel(0);
            let _ = ANNOUNCEMENTS.send(PowerMessage::Sleep(delay));
            // The computer sleeps whether or not the hand-over ends in time.
            let _ = handed_over.recv_timeout(2 * SLEEP_TIMEOUT);
        }
        (WM_POWERBROADCAST, PBT_APMRESUMEAUTOMATIC) => {
            let _ = ANNOUNCEMENTS.send(PowerMessage::Wake);
        }
        // A parameter of 0 would mean that the log-off or shutdown was cancelled.
        (WM_ENDSESSION, 1..) => {
            let _ = ANNOUNCEMENTS.send(PowerMessage::Shutdown);
            // The system kills the process when this function returns. Waiting lets the process
            // exit by itself, once its node has stopped.
            thread::sleep(SHUTDOWN_DELAY);
        }
        // `taskkill` asks all windows of a process to close. Marking the message as handled keeps
        // this window open, so that it still gets the announcements.
        (WM_CLOSE, _) => return Some(0),
        _ => {}
    }

    None
}
