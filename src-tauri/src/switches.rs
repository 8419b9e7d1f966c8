//! Switches of the app on this device: start at login, and notifications by subject.
//!
//! Both the tray menu and the settings of the panel offer them, because many desktops have no tray.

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

    let mut switches = vec![Switch { caption: AUTOSTART, on: autostart::is_on(app) }];
    for (subject, caption) in Subject::ALL {
        switches.push(Switch { caption, on: !muted.contains(&subject) });
    }

    switches
}

/// Sets a switch; an unknown caption changes nothing. Main thread only.
///
/// A failure is only logged. The caller must refresh the tray menu afterwards, so that it shows the
/// actual state.
pub(crate) fn set(app: &AppHandle, caption: &str, on: bool) {
    if caption == AUTOSTART {
        if let Err(error) = autostart::set(app, on) {
            tracing::warn!(%error, "start at login could not be changed");
        }
        return;
    }

    let Some((subject, _)) = Subject::ALL.into_iter().find(|(_, known)| *known == caption) else {
        return;
    };
    preferences::change(app, |preferences| {
        if on {
            preferences.muted.remove(&subject);
        } else {
            preferences.muted.insert(subject);
        }
    });
}
