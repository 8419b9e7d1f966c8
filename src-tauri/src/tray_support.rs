//! Presence of the tray: a window may hide only if the icon leads back to it.

use tauri::{AppHandle, Manager as _};

/// State of the app that exists once the icon was created.
pub(crate) struct IconCreated;

/// Returns `true` if the icon exists and the desktop has a tray.
pub(crate) fn is_shown(app: &AppHandle) -> bool {
    app.try_state::<IconCreated>().is_some() && desktop_has_tray()
}

/// Returns `true` if a tray is registered on the session bus.
#[cfg(target_os = "linux")]
fn desktop_has_tray() -> bool {
    let asked = zbus::blocking::Connection::session().and_then(|bus| {
        let answer = bus.call_method(
            Some("org.freedesktop.DBus"),
            "/org/freedesktop/DBus",
            Some("org.freedesktop.DBus"),
            "NameHasOwner",
            &"org.kde.StatusNotifierWatcher",
        )?;
        answer.body().deserialize::<bool>()
    });
    asked.unwrap_or(false)
}

/// Systems other than Linux always have a tray.
#[cfg(not(target_os = "linux"))]
fn desktop_has_tray() -> bool {
    true
}
