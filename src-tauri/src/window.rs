//! Windows of the panel: opened, hidden, and reloaded after a crash of their page.
//!
//! There is one main window, which is hidden to the tray rather than closed, and a user may open
//! further windows from links. These windows can call the node, so they may show only the panel;
//! other web pages open in the browser.

pub(crate) mod closing;
pub(crate) mod demo;
pub(crate) mod notice;

use std::{
    sync::atomic::{AtomicU32, Ordering},
    thread,
    time::Duration,
};

use covey_os::desktop;
use tauri::{
    AppHandle, DragDropEvent, Manager as _, Url, WebviewUrl, WebviewWindow, WebviewWindowBuilder,
    WindowEvent,
    webview::{NewWindowResponse, PageLoadEvent},
};

#[cfg(target_os = "linux")]
use crate::environment;
use crate::{
    files,
    node_process::Core,
    preferences::{self, WindowSize},
    subscriptions::Subscriptions,
};

/// Label of the panel's first window; the capability file refers to this label.
const MAIN_LABEL: &str = "main";
/// Prefix of the labels of additional windows; the capability file refers to them as well.
const EXTRA_LABEL_PREFIX: &str = "panel-";

/// Time after which the page of a hidden window is closed. The page takes most of the app's memory,
/// and reopens within two seconds.
const HIDDEN_PAGE_TIMEOUT: Duration = Duration::from_mins(10);

/// Brings the window to the front; creates the window if none exists.
pub(crate) fn show(app: &AppHandle) {
    let result = match app.get_webview_window(MAIN_LABEL) {
        Some(window) => raise(&window),
        None => open(app, "").map(drop),
    };
    if let Err(error) = result {
        tracing::warn!(%error, "window could not be shown");
    }
}

fn raise(window: &WebviewWindow) -> tauri::Result<()> {
    window.show()?;
    window.unminimize()?;
    window.set_focus()
}

/// Brings the window to the front, at a location of the panel such as `#/computers`.
pub(crate) fn show_at(app: &AppHandle, location: &str) {
    let result = match app.get_webview_window(MAIN_LABEL) {
        // A JSON string is also a valid, escaped JavaScript string literal.
        Some(window) => {
            window.eval(format!("location.hash = {}", serde_json::Value::from(location)))
        }
        None => open(app, location).map(drop),
    };
    if let Err(error) = result {
        tracing::warn!(%error, place = location, "cannot navigate the panel");
    }

    show(app);
}

/// Hides the window, keeps its size for the next start, and closes its page after
/// [`HIDDEN_PAGE_TIMEOUT`].
///
/// # Errors
///
/// Errors of the window system; the window is still shown.
pub(crate) fn hide(app: &AppHandle) -> tauri::Result<()> {
    /// Number of times that the window was hidden. Only the timer of the latest time closes the
    /// page.
    static HIDE_COUNT: AtomicU32 = AtomicU32::new(0);

    let Some(window) = app.get_webview_window(MAIN_LABEL) else {
        return Ok(());
    };
    save_size(app);
    window.hide()?;

    let hide_number = HIDE_COUNT.fetch_add(1, Ordering::Relaxed) + 1;
    thread::spawn(move || {
        thread::sleep(HIDDEN_PAGE_TIMEOUT);

        let is_hidden = !window.is_visible().unwrap_or(true);
        if is_hidden && HIDE_COUNT.load(Ordering::Relaxed) == hide_number {
            // If this fails, the page only keeps its memory.
            let _ = window.destroy();
        }
    });

    Ok(())
}

/// Keeps the size of the window for the next start.
pub(crate) fn save_size(app: &AppHandle) {
    let Some(window) = app.get_webview_window(MAIN_LABEL) else {
        return;
    };
    let size = match measure(&window) {
        Ok(size) => size,
        Err(error) => {
            tracing::debug!(%error, "cannot read the window size");
            return;
        }
    };

    preferences::change(app, |preferences| {
        if size.maximized {
            // Keep the earlier size, to which the window returns when it is restored.
            preferences.window.maximized = true;
        } else {
            preferences.window = size;
        }
    });
}

fn measure(window: &WebviewWindow) -> tauri::Result<WindowSize> {
    let size = window.inner_size()?.to_logical(window.scale_factor()?);
    let maximized = window.is_maximized()?;
    Ok(WindowSize { width: size.width, height: size.height, maximized })
}

/// Returns `true` if a window is visible and focused.
pub(crate) fn has_focus(app: &AppHandle) -> bool {
    app.webview_windows()
        .into_values()
        .any(|window| window.is_visible().unwrap_or(false) && window.is_focused().unwrap_or(false))
}

/// Creates the main window at `location` of the panel; an empty one selects the first page.
///
/// # Errors
///
/// Errors of the window system.
fn open(app: &AppHandle, location: &str) -> tauri::Result<WebviewWindow> {
    let window = build(app, MAIN_LABEL, location, preferences::read(app).window)?;

    let handle = app.clone();
    window.on_window_event(move |event| {
        if let WindowEvent::CloseRequested { api, .. } = event {
            api.prevent_close();
            closing::on_close_requested(&handle);
        }
    });

    Ok(window)
}

/// Creates an additional window, for a link that the user opens in a new window.
fn open_extra_window(app: &AppHandle, location: String) {
    /// Numbers the windows.
    static WINDOW_COUNT: AtomicU32 = AtomicU32::new(0);

    let label = format!("{EXTRA_LABEL_PREFIX}{}", WINDOW_COUNT.fetch_add(1, Ordering::Relaxed));
    let app = app.clone();

    // Create the window on another thread: the calling window waits for its handler to return, and
    // on Windows no window can be created meanwhile.
    thread::spawn(move || {
        if let Err(error) = build(&app, &label, &location, WindowSize::default()) {
            tracing::warn!(%error, place = %location, "window could not be opened");
        }
    });
}

/// Creates a window that shows `location` of the panel.
fn build(
    app: &AppHandle,
    label: &str,
    location: &str,
    size: WindowSize,
) -> tauri::Result<WebviewWindow> {
    let core = app.state::<Core>();
    let title = core.title().to_owned();
    let page = WebviewUrl::App(format!("index.html{location}").into());
    let opener = app.clone();

    let window = WebviewWindowBuilder::new(app, label, page)
        .title(title)
        .inner_size(size.width.into(), size.height.into())
        .maximized(size.maximized)
        .min_inner_size(360.0, 480.0)
        // The page needs the port to build the addresses of agents; in a browser it uses its own
        // URL.
        .initialization_script(format!("globalThis.coveyPort = {};", core.port()))
        .on_navigation(is_panel)
        .on_new_window(move |url, _| {
            open_link(&opener, &url);
            NewWindowResponse::Deny
        })
        .on_page_load(|window, load| {
            // The subscriptions of the previous page end when a new page loads.
            if load.event() == PageLoadEvent::Started {
                window.state::<Subscriptions>().end(window.label());
            }
        })
        .build()?;

    let app = app.clone();
    let label = label.to_owned();
    window.on_window_event(move |event| {
        if matches!(event, WindowEvent::Destroyed) {
            app.state::<Subscriptions>().end(&label);
        } else if let WindowEvent::DragDrop(DragDropEvent::Drop { paths, .. }) = event
            && let Some(window) = app.get_webview_window(&label)
        {
            files::forward_drop(&window, paths);
        }
    });

    configure(&window)?;
    Ok(window)
}

/// Opens a link that asks for a new window: the panel in the app, and a web page in the browser.
fn open_link(app: &AppHandle, url: &Url) {
    if is_panel(url) {
        open_extra_window(app, format!("#{}", url.fragment().unwrap_or_default()));
    } else if is_web_page(url)
        && let Err(error) = desktop::open(url.as_str())
    {
        tracing::warn!(%error, "no browser could be opened");
    }
}

/// Returns `true` for an address of the panel. Navigation is restricted to these addresses, so that
/// no external page can reach the control interface.
fn is_panel(url: &Url) -> bool {
    url.scheme() == "tauri" || url.host_str() == Some("tauri.localhost")
}

/// Returns `true` for an address that opens in the browser, such as an agent's or a link in a chat.
/// Any further scheme could start a program or open a file.
fn is_web_page(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https")
}

/// Reloads a page that crashed, and sets a valid language for pages.
///
/// The node runs on another thread, unaffected by a crash; the reloaded page starts from new
/// snapshots.
#[cfg(target_os = "linux")]
fn configure(window: &WebviewWindow) -> tauri::Result<()> {
    use webkit2gtk::{WebContextExt as _, WebViewExt as _};

    window.with_webview(|view| {
        let view = view.inner();
        if environment::has_c_locale()
            && let Some(context) = view.context()
        {
            context.set_preferred_languages(&["en-US"]);
        }

        view.connect_web_process_terminated(|view, reason| {
            tracing::warn!(?reason, "page crashed; reloading");
            view.reload();
        });
    })
}

/// Does nothing: the corrections of the Linux version are specific to its web view.
#[cfg(not(target_os = "linux"))]
fn configure(_: &WebviewWindow) -> tauri::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn navigation_is_restricted_to_the_panel() {
        let is_allowed = |text: &str| is_panel(&text.parse().unwrap());

        assert!(is_allowed("tauri://localhost/index.html#/computers"));
        assert!(is_allowed("http://tauri.localhost/"));
        assert!(!is_allowed("https://example.org/"));
        assert!(!is_allowed("file:///etc/passwd"));
    }

    #[test]
    fn only_web_pages_open_in_the_browser() {
        let is_allowed = |text: &str| is_web_page(&text.parse().unwrap());

        assert!(is_allowed("http://photos.localhost:4702/"));
        assert!(is_allowed("https://example.org/"));
        assert!(!is_allowed("covey://join/Bw"));
        assert!(!is_allowed("file:///etc/passwd"));
    }
}
