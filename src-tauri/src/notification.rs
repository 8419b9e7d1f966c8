//! Desktop notifications.

use tauri::{AppHandle, async_runtime};

use crate::preferences::Subject;

/// Content of a desktop notification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct News {
    pub(crate) subject: Subject,
    pub(crate) title: String,
    pub(crate) text: String,
    /// Place of the panel that a click opens.
    pub(crate) place: String,
}

/// Sends a notification without waiting for the desktop. Failure is no error: tray and panel show
/// the same.
pub(crate) fn send(app: &AppHandle, news: News) {
    let app = app.clone();
    async_runtime::spawn_blocking(move || {
        if let Err(error) = show(&app, &news) {
            tracing::debug!(%error, "notification could not be shown");
        }
    });
}

#[cfg(target_os = "linux")]
use linux::show;

/// Desktop Notifications Specification.
#[cfg(target_os = "linux")]
mod linux {
    use std::{
        collections::{BTreeMap, HashMap},
        sync::{Mutex, OnceLock, PoisonError},
        thread,
    };

    use tauri::AppHandle;
    use zbus::{
        blocking::{Connection, Proxy},
        zvariant::Value,
    };

    use super::News;
    use crate::window;

    const SERVER: &str = "org.freedesktop.Notifications";
    const OBJECT: &str = "/org/freedesktop/Notifications";

    /// Places that clicks open, by the number that the server gave a notification.
    static PLACES: Mutex<BTreeMap<u32, String>> = Mutex::new(BTreeMap::new());
    /// Notifications whose places are kept: more than a desktop shows at a time.
    const KEPT: usize = 32;

    pub(super) fn show(app: &AppHandle, news: &News) -> zbus::Result<()> {
        /// Stays open: some desktops close a notification with the connection that sent it.
        static BUS: OnceLock<zbus::Result<Connection>> = OnceLock::new();

        let bus = BUS.get_or_init(|| connect(app)).as_ref().map_err(Clone::clone)?;
        let replaced = 0_u32;
        let icon = "covey-desktop";
        let timeout_ms = -1_i32;
        let actions = vec!["default", "Open"];
        let hints = HashMap::<&str, Value<'_>>::new();
        let reply = bus.call_method(
            Some(SERVER),
            OBJECT,
            Some(SERVER),
            "Notify",
            &("Covey", replaced, icon, &news.title, &news.text, actions, hints, timeout_ms),
        )?;
        let number: u32 = reply.body().deserialize()?;
        let mut places = PLACES.lock().unwrap_or_else(PoisonError::into_inner);
        places.insert(number, news.place.clone());
        if places.len() > KEPT {
            places.pop_first();
        }
        Ok(())
    }

    /// Connects to the session bus, and opens the panel at each click from then on.
    fn connect(app: &AppHandle) -> zbus::Result<Connection> {
        let bus = Connection::session()?;
        let app = app.clone();
        let clicks = bus.clone();
        thread::spawn(move || {
            if let Err(error) = follow(&app, &clicks) {
                tracing::debug!(%error, "clicks on notifications are not followed");
            }
        });
        Ok(bus)
    }

    fn follow(app: &AppHandle, bus: &Connection) -> zbus::Result<()> {
        let server = Proxy::new(bus, SERVER, OBJECT, SERVER)?;
        for click in server.receive_signal("ActionInvoked")? {
            let Ok((number, _action)) = click.body().deserialize::<(u32, String)>() else {
                continue;
            };
            // The server reports clicks on notifications of all programs.
            let place = PLACES.lock().unwrap_or_else(PoisonError::into_inner).remove(&number);
            let Some(place) = place else { continue };
            let handle = app.clone();
            if app.run_on_main_thread(move || window::show_at(&handle, &place)).is_err() {
                break;
            }
        }
        Ok(())
    }
}

/// Shows name and icon of the installed app, which its identifier stands for.
#[cfg(not(target_os = "linux"))]
fn show(app: &AppHandle, news: &News) -> notify_rust::error::Result<()> {
    let identifier = &app.config().identifier;
    let mut notification = notify_rust::Notification::new();
    notification.summary(&news.title).body(&news.text);
    // Windows shows nothing for an app that is not installed.
    #[cfg(windows)]
    if !cfg!(debug_assertions) {
        notification.app_id(identifier);
    }
    // Only the first call has an effect; the others fail.
    #[cfg(target_os = "macos")]
    drop(notify_rust::set_application(identifier));
    notification.show().map(drop)
}
