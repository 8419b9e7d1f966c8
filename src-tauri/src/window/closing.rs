//! Closing the panel's window: hides the window to the tray, or asks if the desktop has no tray.
//!
//! Closing the window must not stop the node by surprise, because its agents would stop or move.
//! The node stops only when the user chooses to quit.

use std::{fs, path::PathBuf, thread};

use tauri::{AppHandle, Manager as _};

use crate::{
    node_process::Core,
    tray_support,
    window::{
        self,
        notice::{self, Choice, Notice},
    },
};

/// Handles a request to close the panel's window.
pub(crate) fn on_close_requested(app: &AppHandle) {
    if !tray_support::is_shown(app) {
        notice::show(app, &quit_question());
        return;
    }

    if let Err(error) = window::hide(app) {
        tracing::warn!(%error, "window could not be hidden");
        return;
    }

    if is_first_time(app) {
        notice::show(app, &tray_explanation());
    }
}

/// Hides all windows at once, lets the node leave the cluster gracefully, and ends the app.
pub(crate) fn quit(app: &AppHandle) {
    window::save_size(app);
    for window in app.webview_windows().into_values() {
        // A window that fails to hide closes with the app.
        let _ = window.hide();
    }

    // Stopping the node blocks, so it must not happen on the main thread.
    let app = app.clone();
    thread::spawn(move || {
        if let Some(core) = app.try_state::<Core>() {
            core.stop();
        }
        app.exit(0);
    });
}

/// Gives the stopped node a new identity, and restarts the app.
pub(crate) fn restart_with_new_identity(app: &AppHandle) {
    if let Some(core) = app.try_state::<Core>()
        && let Err(error) = core.discard_identity()
    {
        // The restarted node stops again and reports the duplicate.
        tracing::warn!(%error, "identity could not be deleted");
    }

    app.request_restart();
}

/// Returns `true` on the first close of the window in this profile, and records the close.
fn is_first_time(app: &AppHandle) -> bool {
    let Ok(folder) = app.path().app_config_dir() else {
        return true;
    };
    let marker: PathBuf = folder.join("closing-explained");
    if marker.exists() {
        return false;
    }

    let result = fs::create_dir_all(&folder).and_then(|()| fs::write(&marker, ""));
    if let Err(error) = result {
        tracing::warn!(%error, "cannot record that the tray notice was shown");
    }

    true
}

fn tray_explanation() -> Notice {
    Notice {
        label: "closing",
        title: "Covey keeps running in the tray".to_owned(),
        text: vec![
            "The window is closed. This computer stays in its cluster and its agents keep \
             running."
                .to_owned(),
            "Click the bird in the tray to open the window again, or quit from its menu."
                .to_owned(),
        ],
        detail: String::new(),
        choices: &[Choice::Understood, Choice::Quit],
    }
}

fn quit_question() -> Notice {
    Notice {
        label: "closing",
        title: "Quit Covey on this computer?".to_owned(),
        text: vec![
            "This desktop has no tray for Covey. If you quit, this computer is offline until you \
             start Covey. Its agents move to other computers, or stop if none can run them. Stacks \
             that cannot move keep running."
                .to_owned(),
        ],
        detail: String::new(),
        choices: &[Choice::Stay, Choice::Quit],
    }
}
