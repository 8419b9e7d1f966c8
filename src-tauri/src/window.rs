//! Windows of the panel: opened, hidden, and reloaded after a crash of their page.

pub(crate) mod closing;
pub(crate) mod notice;

use std::{
    sync::atomic::{AtomicU32, Ordering},
    thread,
    time::Duration,
};

use covey_node::base::desktop;
use tauri::{
    AppHandle, Manager as _, Url, WebviewUrl, WebviewWindow, WebviewWindowBuilder, WindowEvent,
    webview::{NewWindowResponse, PageLoadEvent},
};

#[cfg(target_os = "linux")]
use crate::environment;
use crate::{
    core::Core,
    preferences::{self, WindowSize},
    subscriptions::Subscriptions,
};

/// Label of the panel's first window; the capability file refers to this label.
const MAIN: &str = "main";
/// Beginning of the labels of further windows; the capability file refers to them as well.
const FURTHER: &str = "panel-";

/// Time after which the page of a hidden window is closed. The page takes most of the app's memory,
/// and reopens within two seconds.
const IDLE: Duration = Duration::from_mins(10);

/// Brings the window to the front; creates the window if none exists.
pub(crate) fn show(app: &AppHandle) {
    let shown = match app.get_webview_window(MAIN) {
        Some(window) => {
            window.show().and_then(|()| window.unminimize()).and_then(|()| window.set_focus())
        }
        None => open(app, "").map(drop),
    };
    if let Err(error) = shown {
        tracing::warn!(%error, "window could not be shown");
    }
}

/// Brings the window to the front, at a place of the panel such as `#/computers`.
pub(crate) fn show_at(app: &AppHandle, place: &str) {
    let led = match app.get_webview_window(MAIN) {
        // JSON is the form of a text in a script, too.
        Some(window) => window.eval(format!("location.hash = {}", serde_json::Value::from(place))),
        None => open(app, place).map(drop),
    };
    if let Err(error) = led {
        tracing::warn!(%error, place, "panel could not be led to a place");
    }
    show(app);
}

/// Hides the window, keeps its size for the next start, and closes its page after [`IDLE`].
///
/// # Errors
///
/// Errors of the window system; the window is still shown.
pub(crate) fn hide(app: &AppHandle) -> tauri::Result<()> {
    /// Counts how often the window was hidden: only the last time closes the page.
    static HIDDEN: AtomicU32 = AtomicU32::new(0);

    let Some(window) = app.get_webview_window(MAIN) else { return Ok(()) };
    remember(app);
    window.hide()?;
    let time = HIDDEN.fetch_add(1, Ordering::Relaxed) + 1;
    thread::spawn(move || {
        thread::sleep(IDLE);
        let is_hidden = !window.is_visible().unwrap_or(true);
        if is_hidden && HIDDEN.load(Ordering::Relaxed) == time {
            drop(window.destroy());
        }
    });
    Ok(())
}

/// Keeps the size of the window for the next start.
pub(crate) fn remember(app: &AppHandle) {
    let Some(window) = app.get_webview_window(MAIN) else { return };
    let measure = || -> tauri::Result<WindowSize> {
        let size = window.inner_size()?.to_logical(window.scale_factor()?);
        let maximized = window.is_maximized()?;
        Ok(WindowSize { width: size.width, height: size.height, maximized })
    };
    match measure() {
        Ok(size) => preferences::change(app, |preferences| {
            let before = preferences.window;
            preferences.window =
                if size.maximized { WindowSize { maximized: true, ..before } } else { size };
        }),
        Err(error) => tracing::debug!(%error, "window has no size to keep"),
    }
}

/// Returns `true` if a window is visible and focused.
pub(crate) fn has_attention(app: &AppHandle) -> bool {
    app.webview_windows()
        .into_values()
        .any(|window| window.is_visible().unwrap_or(false) && window.is_focused().unwrap_or(false))
}

/// Creates the first window at a place of the panel; without one, at the first page.
///
/// # Errors
///
/// Errors of the window system.
fn open(app: &AppHandle, place: &str) -> tauri::Result<WebviewWindow> {
    let window = build(app, MAIN, place, preferences::read(app).window)?;
    let handle = app.clone();
    window.on_window_event(move |event| {
        if let WindowEvent::CloseRequested { api, .. } = event {
            api.prevent_close();
            closing::requested(&handle);
        }
    });
    Ok(window)
}

/// Creates a further window, for a place that a person opens beside the first one.
fn open_further(app: &AppHandle, place: String) {
    /// Numbers the windows.
    static OPENED: AtomicU32 = AtomicU32::new(0);

    let label = format!("{FURTHER}{}", OPENED.fetch_add(1, Ordering::Relaxed));
    let app = app.clone();
    // The first window waits for an answer, and on Windows no other can be created meanwhile.
    thread::spawn(move || {
        if let Err(error) = build(&app, &label, &place, WindowSize::default()) {
            tracing::warn!(%error, %place, "window could not be opened");
        }
    });
}

/// Creates a window with a place of the panel.
fn build(
    app: &AppHandle,
    label: &str,
    place: &str,
    size: WindowSize,
) -> tauri::Result<WebviewWindow> {
    let core = app.state::<Core>();
    let title = core.title().to_owned();
    let page = WebviewUrl::App(format!("index.html{place}").into());
    let opener = app.clone();
    let window = WebviewWindowBuilder::new(app, label, page)
        .title(title)
        .inner_size(size.width.into(), size.height.into())
        .maximized(size.maximized)
        .min_inner_size(360.0, 480.0)
        // The page builds the addresses of agents from it; a browser knows its own port.
        .initialization_script(format!("globalThis.coveyPort = {};", core.port()))
        .on_navigation(is_panel)
        .on_new_window(move |url, _| {
            if is_panel(&url) {
                open_further(&opener, format!("#{}", url.fragment().unwrap_or_default()));
            } else if is_agent(&url)
                && let Err(error) = desktop::open(url.as_str())
            {
                tracing::warn!(%error, "no browser could be opened");
            }
            NewWindowResponse::Deny
        })
        .on_page_load(|window, load| {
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
        }
    });
    configure(&window)?;
    Ok(window)
}

/// Restricts navigation to the panel: no external page can reach the control interface.
fn is_panel(url: &Url) -> bool {
    url.scheme() == "tauri" || url.host_str() == Some("tauri.localhost")
}

/// Returns `true` for the address of an agent with a port, which opens in the browser.
fn is_agent(url: &Url) -> bool {
    url.scheme() == "http" && url.host_str().is_some_and(|host| host.ends_with(".localhost"))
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
        if environment::has_nameless_language()
            && let Some(context) = view.context()
        {
            context.set_preferred_languages(&["en-US"]);
        }
        view.connect_web_process_terminated(|view, reason| {
            tracing::warn!(?reason, "page died and is loaded again");
            view.reload();
        });
    })
}

/// Other systems set a language, and [`crate::app`] reloads a crashed page.
#[cfg(not(target_os = "linux"))]
fn configure(_: &WebviewWindow) -> tauri::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn window_stays_on_the_panel() {
        let may = |text: &str| is_panel(&text.parse().unwrap());

        assert!(may("tauri://localhost/index.html#/computers"));
        assert!(may("http://tauri.localhost/"));
        assert!(!may("https://example.org/"));
        assert!(!may("file:///etc/passwd"));
    }

    #[test]
    fn only_addresses_of_agents_open_in_the_browser() {
        let may = |text: &str| is_agent(&text.parse().unwrap());

        assert!(may("http://photos.localhost:4702/"));
        assert!(!may("https://example.org/"));
        assert!(!may("file:///etc/passwd"));
    }
}
