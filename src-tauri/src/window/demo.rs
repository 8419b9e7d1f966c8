//! Windows of the demo. Their pages come from the demo's own address, and no capability lets them
//! call this app.

use std::thread;

use covey_api::command::END_DEMO;
use serde_json::json;
use tauri::{
    AppHandle, Manager as _, Url, WebviewUrl, WebviewWindow, WebviewWindowBuilder, WindowEvent,
    webview::NewWindowResponse,
};

use crate::{node_process::Core, preferences::WindowSize};

const PANEL_LABEL: &str = "demo";
/// Label of the window for a link in the demo, such as that to the guest book.
const PAGE_LABEL: &str = "demo-page";
/// Size of that window, which leaves most of the panel visible.
const PAGE_SIZE: WindowSize = WindowSize { width: 560, height: 640, maximized: false };

/// Shows the panel of the demo at `url`. Closing its window ends the demo.
pub(crate) fn show(app: &AppHandle, url: Url) {
    let Some(window) = open(app, PANEL_LABEL, url, WindowSize::default()) else {
        return;
    };

    let app = app.clone();
    window.on_window_event(move |event| {
        if matches!(event, WindowEvent::Destroyed) {
            let app = app.clone();
            thread::spawn(move || end_demo(&app));
        }
    });
}

/// Ends the demo and closes its second window. Blocks until the node has answered.
fn end_demo(app: &AppHandle) {
    let core = app.state::<Core>();
    let end = async { core.client().call(END_DEMO.to_owned(), json!({})).await };
    if let Err(error) = tauri::async_runtime::block_on(end) {
        tracing::warn!(%error, "demo did not end");
    }

    if let Some(page) = app.get_webview_window(PAGE_LABEL) {
        // If this fails, the user closes the window.
        let _ = page.destroy();
    }
}

/// Shows `url` in the window `label`, and returns that window if it is new.
fn open(app: &AppHandle, label: &str, url: Url, size: WindowSize) -> Option<WebviewWindow> {
    let result = match app.get_webview_window(label) {
        Some(window) => window.navigate(url).and_then(|()| window.set_focus()).map(|()| None),
        None => build(app, label, url, size).map(Some),
    };

    match result {
        Ok(new_window) => new_window,
        Err(error) => {
            tracing::warn!(%error, "cannot show the demo");
            None
        }
    }
}

/// Creates a window that can only show pages of this computer.
fn build(app: &AppHandle, label: &str, url: Url, size: WindowSize) -> tauri::Result<WebviewWindow> {
    let opener = app.clone();
    let window = WebviewWindowBuilder::new(app, label, WebviewUrl::External(url))
        .title("Covey demo")
        // Keeps the demo's pages and storage out of the user's profile.
        .incognito(true)
        .inner_size(size.width.into(), size.height.into())
        .on_navigation(is_on_loopback)
        .on_new_window(move |url, _| {
            if is_on_loopback(&url) {
                let app = opener.clone();
                // On Windows, no window can be created before this handler returns.
                thread::spawn(move || drop(open(&app, PAGE_LABEL, url, PAGE_SIZE)));
            }
            NewWindowResponse::Deny
        })
        .build()?;

    super::configure(&window)?;
    Ok(window)
}

fn is_on_loopback(url: &Url) -> bool {
    let Some(host) = url.host_str() else { return false };

    let is_local = host == "127.0.0.1" || host.ends_with(".localhost");
    url.scheme() == "http" && url.port().is_some() && is_local
}
