//! Switches of the app on this device: start at login, and notifications by subject.
//!
//! Both the tray menu and the settings of the panel offer them, because many desktops have no tray.

use std::iter;

use serde::Serialize;
use tauri::AppHandle;

use crate::{
    autostart,
    preferences::{self, Subject},
};

/// Caption of the switch for the start at login.
const AUTOSTART: &str = "Start at login";

/// Switch with its state; the caption identifies the switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Switch {
    pub(crate) caption: &'static str,
    pub(crate) on: bool,
}

/// Returns all switches: the start at login, then the notifications.
pub(crate) fn all(app: &AppHandle) -> Vec<Switch> {
    let muted = preferences::read(app).muted;
    let notifications = Subject::ALL
        .into_iter()
        .map(|(subject, caption)| Switch { caption, on: !muted.contains(&subject) });
    let autostart = Switch { caption: AUTOSTART, on: autostart::is_on(app) };
    iter::once(autostart).chain(notifications).collect()
}

/// Sets a switch; an unknown caption changes nothing. Main thread only.
///
/// A failure is only logged. The caller must refresh the tray menu afterwards, so that it shows the
/// actual state.
pub(crate) fn set(app: &AppHandle, caption: &str, on: bool) {
    let subject = Subject::ALL.into_iter().find(|(_, subject_caption)| *subject_caption == caption);
    if let Some((subject, _)) = subject {
        preferences::change(app, |preferences| {
            if on {
                preferences.muted.remove(&subject);
            } else {
                preferences.muted.insert(subject);
            }
        });
    } else if caption == AUTOSTART
        && let Err(error) = autostart::set(app, on)
    {
        tracing::warn!(%error, "start at login could not be changed");
    }
}
