//! Tauri commands of the panel: the control interface, the switches of the app, and file dialogs.
//!
//! The page in the window invokes these functions from `ui/src/lib/ipc/tauri.ts`. They take the
//! place of the HTTP and WebSocket requests that the panel makes in a browser.

#![expect(
    clippy::needless_pass_by_value,
    reason = "Tauri's macro calls a command by value, and drops what it has sent"
)]

use covey_api::{command::START_DEMO, pipe::JsonText};
use serde_json::Value;
use tauri::{AppHandle, State, WebviewWindow, ipc::Channel};

use crate::{
    files::{self, PathRequest},
    node_process::Core,
    subscriptions::{PageSubscription, Subscriptions},
    switches::{self, Switch},
    tray,
    window::demo,
};

/// Executes a command of the control interface. A demo that has started gets a window.
#[tauri::command]
pub(crate) async fn call(
    app: AppHandle,
    core: State<'_, Core>,
    command: String,
    args: Value,
) -> Result<JsonText, JsonText> {
    let starts_demo = command == START_DEMO;
    let reply = core.client().call(command, args).await?;

    if starts_demo
        && let Ok(started) = serde_json::from_str::<Value>(reply.get())
        && let Some(address) = started.get("url").and_then(Value::as_str)
        && let Ok(url) = address.parse()
    {
        demo::show(&app, url);
    }

    Ok(reply)
}

/// Sends the frames of a topic to the page until the page unsubscribes or closes.
#[tauri::command]
pub(crate) fn subscribe(
    window: WebviewWindow,
    core: State<'_, Core>,
    subscriptions: State<'_, Subscriptions>,
    topic: &str,
    params: Value,
    channel: Channel<JsonText>,
) -> u64 {
    let watching = core.client().subscribe(topic, params, move |frame| {
        let _page_gone = channel.send(frame);
    });
    let id = watching.id;

    let subscription = PageSubscription { window: window.label().to_owned(), watching };
    subscriptions.lock().insert(id, subscription);
    id
}

/// Reports the ids of the visible rows of a subscription; `None` stands for all rows.
#[tauri::command]
pub(crate) fn see(subscriptions: State<'_, Subscriptions>, id: u64, rows: Option<Vec<String>>) {
    if let Some(subscription) = subscriptions.lock().get(&id) {
        subscription.watching.set_visible(rows);
    }
}

/// Ends a subscription. An unknown or ended subscription is not an error.
#[tauri::command]
pub(crate) fn unsubscribe(subscriptions: State<'_, Subscriptions>, id: u64) {
    drop(subscriptions.lock().remove(&id));
}

/// Returns the switches of the app on this device, the start at login first.
#[tauri::command]
pub(crate) fn read_switches(app: AppHandle) -> Vec<Switch> {
    switches::all(&app)
}

/// Sets a switch, and returns all switches.
#[tauri::command]
pub(crate) fn set_switch(app: AppHandle, caption: &str, on: bool) -> Vec<Switch> {
    switches::set(&app, caption, on);
    tray::show_switches(&app);
    switches::all(&app)
}

/// Asks for files or folders in a dialog of the system.
#[tauri::command]
pub(crate) async fn choose_paths(window: WebviewWindow, request: PathRequest) -> Vec<String> {
    files::choose(&window, request).await
}

/// Saves a file at a path that the user chooses in a dialog of the system.
#[tauri::command]
pub(crate) async fn save_file(
    window: WebviewWindow,
    name: String,
    content: Vec<u8>,
) -> Result<Option<String>, String> {
    files::save(&window, name, &content).await
}
