//! Detects the tray. The window may hide only if a tray icon exists to bring it back.

use tauri::{AppHandle, Manager as _};

/// Marker in the state of the app; present once the tray icon was created.
pub(crate) struct IconCreated;

/// Returns `true` if the icon exists and the desktop has a tray.
pub(crate) fn is_shown(app: &AppHandle) -> bool {
    app.try_state::<IconCreated>().is_some() && desktop_has_tray()
}

/// Returns `true` if a tray is registered on the session bus.
#[cfg(target_os = "linux")]
fn desktop_has_tray() -> bool {
    let has_owner = zbus::block_on(async {
        let bus = zbus::Connection::session().await?;
        let reply = bus
            .call_method(
                Some("org.freedesktop.DBus"),
                "/org/freedesktop/DBus",
                Some("org.freedesktop.DBus"),
                "NameHasOwner",
                &"org.kde.StatusNotifierWatcher",
            )
            .await?;

        reply.body().deserialize::<bool>()
    });

    has_owner.unwrap_or(false)
}

/// Systems other than Linux always have a tray.
#[cfg(not(target_os = "linux"))]
fn desktop_has_tray() -> bool {
    true
}
