//! Desktop notifications.
//!
//! `tray::watch` decides what to announce, and this module shows it. On Linux it talks to the
//! notification server over D-Bus, and opens the panel when a notification is clicked. Other
//! systems use `notify_rust`.

use tauri::{AppHandle, async_runtime};

use crate::preferences::Subject;

/// Content of a desktop notification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DesktopNotification {
    pub(crate) subject: Subject,
    pub(crate) title: String,
    pub(crate) text: String,
    /// Location (URL fragment) of the panel that a click opens.
    pub(crate) location: String,
}

/// Sends a notification without waiting for the desktop. A failure is only logged, because the tray
/// and the panel show the same information.
pub(crate) fn send(app: &AppHandle, content: DesktopNotification) {
    let app = app.clone();
    async_runtime::spawn_blocking(move || {
        if let Err(error) = show(&app, &content) {
            tracing::debug!(%error, "notification could not be shown");
        }
    });
}

#[cfg(target_os = "linux")]
use linux::show;

/// Client for the Desktop Notifications Specification of freedesktop.org.
#[cfg(target_os = "linux")]
mod linux {
    use std::{
        collections::{BTreeMap, HashMap},
        sync::{Mutex, OnceLock, PoisonError},
        thread,
    };

    use futures::StreamExt as _;
    use tauri::AppHandle;
    use zbus::{Connection, Proxy, Variant, block_on};

    use super::DesktopNotification;
    use crate::window;

    const SERVER: &str = "org.freedesktop.Notifications";
    const OBJECT: &str = "/org/freedesktop/Notifications";

    /// Panel locations that clicks open, by the id that the server gave the notification.
    static LOCATIONS: Mutex<BTreeMap<u32, String>> = Mutex::new(BTreeMap::new());
    /// Maximum number of entries in `LOCATIONS`; more than a desktop shows at a time.
    const MAX_LOCATIONS: usize = 32;

    pub(super) fn show(app: &AppHandle, content: &DesktopNotification) -> zbus::Result<()> {
        /// Shared connection. It stays open, because some desktops close a notification when its
        /// sender disconnects.
        static BUS: OnceLock<zbus::Result<Connection>> = OnceLock::new();

        let bus = BUS.get_or_init(|| connect(app)).as_ref().map_err(Clone::clone)?;

        // An id of 0 replaces no notification, and a timeout of -1 leaves the choice to the server.
        let replaces_id = 0_u32;
        let icon = "covey-desktop";
        let timeout_ms = -1_i32;
        let actions = vec!["default", "Open"];
        let hints = HashMap::<&str, Variant<'_>>::new();
        let reply = block_on(bus.call_method(
            Some(SERVER),
            OBJECT,
            Some(SERVER),
            "Notify",
            &(
                "Covey",
                replaces_id,
                icon,
                &content.title,
                &content.text,
                actions,
                hints,
                timeout_ms,
            ),
        ))?;

        // Remember where a click on this notification leads.
        let id: u32 = reply.body().deserialize()?;
        let mut locations = LOCATIONS.lock().unwrap_or_else(PoisonError::into_inner);
        locations.insert(id, content.location.clone());
        if locations.len() > MAX_LOCATIONS {
            locations.pop_first();
        }

        Ok(())
    }

    /// Connects to the session bus, and opens the panel at each click from then on.
    fn connect(app: &AppHandle) -> zbus::Result<Connection> {
        let bus = block_on(Connection::session())?;
        let app = app.clone();
        let listener_bus = bus.clone();
        thread::spawn(move || {
            if let Err(error) = block_on(handle_clicks(&app, &listener_bus)) {
                tracing::debug!(%error, "cannot listen for clicks on notifications");
            }
        });

        Ok(bus)
    }

    /// Opens the panel at the location of each clicked notification, until the app ends.
    async fn handle_clicks(app: &AppHandle, bus: &Connection) -> zbus::Result<()> {
        let server = Proxy::new(bus, SERVER, OBJECT, SERVER).await?;
        let mut clicks = server.receive_signal("ActionInvoked").await?;
        while let Some(click) = clicks.next().await {
            let Ok((id, _action)) = click.body().deserialize::<(u32, String)>() else {
                continue;
            };

            // The server reports clicks on the notifications of all programs; skip unknown ids.
            let location = LOCATIONS.lock().unwrap_or_else(PoisonError::into_inner).remove(&id);
            let Some(location) = location else { continue };

            let handle = app.clone();
            if app
                .run_on_main_thread(move || window::show_at(&handle, &location))
                .is_err()
            {
                break;
            }
        }

        Ok(())
    }
}

/// Shows a notification under the name and icon of the installed app, found by its identifier.
#[cfg(not(target_os = "linux"))]
fn show(app: &AppHandle, content: &DesktopNotification) -> notify_rust::error::Result<()> {
    let identifier = &app.config().identifier;
    let mut notification = notify_rust::Notification::new();
    notification.summary(&content.title).body(&content.text);

    // Windows shows nothing for an app that is not installed.
    #[cfg(windows)]
    if !cfg!(debug_assertions) {
        notification.app_id(identifier);
    }

    // Only the first call has an effect; the others fail.
    #[cfg(target_os = "macos")]
    let _ = notify_rust::set_application(identifier);

    notification.show().map(drop)
}
