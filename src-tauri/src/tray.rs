//! Tray icon with a short menu: status of the node, shortcuts to the panel, switches of the app.
//!
//! A desktop without a tray, or without the tray library, is no error: the window then asks before
//! it closes.

pub(crate) mod watch;

use std::panic::{AssertUnwindSafe, catch_unwind};

use covey_os::task::TaskSet;
use serde_json::json;
use tauri::{
    AppHandle, Manager as _, async_runtime,
    image::Image,
    include_image,
    menu::{CheckMenuItem, Menu, MenuItem, PredefinedMenuItem, Submenu},
    tray::{MouseButton, MouseButtonState, TrayIcon, TrayIconBuilder, TrayIconEvent},
};

use crate::{
    node_process::Core,
    switches,
    tray::watch::Status,
    tray_support::IconCreated,
    window::{self, closing},
};

/// Id of the switch that freezes placement.
const FREEZE: &str = "freeze";
/// Shortcuts in the menu, as `(panel location, caption)`. The location is also the id of the menu
/// item.
const SHORTCUTS: [(&str, &str); 2] = [
    ("#/computers?do=check", "Check connection"),
    ("#/computers?view=membership&do=invite", "Invite a computer"),
];

/// Tray icon and the menu items that change.
struct Tray {
    icon: TrayIcon,
    headline: MenuItem<tauri::Wry>,
    problems: MenuItem<tauri::Wry>,
    freeze: CheckMenuItem<tauri::Wry>,
    /// Switches of the app, in the order of [`switches::all`].
    switches: Vec<CheckMenuItem<tauri::Wry>>,
    /// Commands of the menu that are in progress.
    commands: TaskSet,
}

/// State that the icon shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TrayState {
    /// No action needed.
    Fine,
    /// A request or a problem is open.
    Attention,
    /// Placement is frozen: running agents stay on their computers.
    Frozen,
    /// The node does not run.
    Offline,
}

impl Tray {
    /// Makes the icon and the menu items show `status`.
    fn show_status(&self, status: Option<&Status>) -> tauri::Result<()> {
        let tooltip = match status {
            Some(status) => status.tooltip(),
            None => "Covey has stopped".to_owned(),
        };
        self.icon.set_icon(Some(icon(state(status))))?;
        self.icon.set_tooltip(Some(tooltip))?;

        self.headline.set_text(headline(status))?;
        self.problems.set_text(problems_text(status))?;
        self.freeze.set_enabled(status.is_some())?;
        self.freeze.set_checked(status.is_some_and(Status::is_frozen))
    }
}

/// Creates the icon, if the desktop supports one.
pub(crate) fn create(app: &AppHandle) {
    // The first icon loads the tray library, and panics if the library is missing.
    let result = catch_unwind(AssertUnwindSafe(|| build(app)));
    match result {
        Ok(Ok(tray)) => {
            app.manage(tray);
            app.manage(IconCreated);
        }
        Ok(Err(error)) => tracing::warn!(%error, "no tray"),
        Err(_panic) => tracing::warn!("no tray: the library for it is missing"),
    }
}

/// Updates icon and menu; `None` means that the node does not run. Main thread only.
pub(crate) fn update(app: &AppHandle, status: Option<&Status>) {
    let Some(tray) = app.try_state::<Tray>() else { return };

    if let Err(error) = tray.show_status(status) {
        tracing::warn!(%error, "tray could not be changed");
    }
}

/// Updates the switches of the app. Main thread only.
pub(crate) fn show_switches(app: &AppHandle) {
    let Some(tray) = app.try_state::<Tray>() else { return };

    for (item, switch) in tray.switches.iter().zip(switches::all(app)) {
        if let Err(error) = item.set_checked(switch.on) {
            tracing::warn!(%error, "tray could not be changed");
        }
    }
}

/// Creates the menu and the icon, which show a stopped node until the first status arrives.
fn build(app: &AppHandle) -> tauri::Result<Tray> {
    // These items are kept, because they change later.
    let headline = MenuItem::with_id(app, "headline", headline(None), false, None::<&str>)?;
    let problems = menu_item(app, "problems", &problems_text(None))?;
    let freeze = check_item(app, FREEZE, "Freeze placement", false)?;
    let mut switches = Vec::new();
    for switch in switches::all(app) {
        switches.push(check_item(app, switch.caption, switch.caption, switch.on)?);
    }

    let notifications = Submenu::new(app, "Notifications", true)?;
    let open = menu_item(app, "open", "Open Covey")?;
    let menu = Menu::with_items(app, &[&open, &headline, &problems])?;
    menu.append(&PredefinedMenuItem::separator(app)?)?;
    for (location, caption) in SHORTCUTS {
        menu.append(&menu_item(app, location, caption)?)?;
    }
    menu.append_items(&[&freeze, &PredefinedMenuItem::separator(app)?, &notifications])?;

    // The first switch is the start at login; the others go into the submenu.
    if let Some((autostart, subjects)) = switches.split_first() {
        for subject in subjects {
            notifications.append(subject)?;
        }
        menu.append(autostart)?;
    }
    menu.append(&menu_item(app, "quit", "Quit")?)?;

    let icon = TrayIconBuilder::with_id("covey")
        .icon(icon(TrayState::Offline))
        .tooltip("Covey")
        .menu(&menu)
        .show_menu_on_left_click(false)
        .on_menu_event(|app, event| on_menu_item(app, event.id().as_ref()))
        .on_tray_icon_event(|icon, event| {
            if let TrayIconEvent::Click {
                button: MouseButton::Left,
                button_state: MouseButtonState::Up,
                ..
            } = event
            {
                window::show(icon.app_handle());
            }
        })
        .build(app)?;

    Ok(Tray { icon, headline, problems, freeze, switches, commands: TaskSet::default() })
}

/// Creates an enabled menu item without a keyboard shortcut.
fn menu_item(app: &AppHandle, id: &str, text: &str) -> tauri::Result<MenuItem<tauri::Wry>> {
    MenuItem::with_id(app, id, text, true, None::<&str>)
}

/// Like `menu_item`, with a check mark that is set if `on`.
fn check_item(
    app: &AppHandle,
    id: &str,
    text: &str,
    on: bool,
) -> tauri::Result<CheckMenuItem<tauri::Wry>> {
    CheckMenuItem::with_id(app, id, text, true, on, None::<&str>)
}

/// Executes the item with this id.
fn on_menu_item(app: &AppHandle, id: &str) {
    if let Some(switch) = switches::all(app).into_iter().find(|switch| switch.caption == id) {
        switches::set(app, switch.caption, !switch.on);
        show_switches(app);
        return;
    }

    match id {
        "quit" => closing::quit(app),
        FREEZE => freeze(app),
        location if location.starts_with('#') => window::show_at(app, location),
        _ => window::show(app),
    }
}

/// Freezes or resumes placement, according to the state of the menu item after the click.
fn freeze(app: &AppHandle) {
    let Some(tray) = app.try_state::<Tray>() else { return };
    let Some(core) = app.try_state::<Core>() else { return };

    let item = tray.freeze.clone();
    let client = core.client().clone();
    let on = item.is_checked().unwrap_or_default();

    let command = async move {
        let result = client.call("placement.freeze".to_owned(), json!({ "on": on })).await;
        if let Err(error) = result {
            tracing::warn!(%error, "placement could not be changed");
            // Undo the check mark; nothing more can be done if that fails too.
            let _ = item.set_checked(!on);
        }
    };
    tray.commands.spawn_on(command, async_runtime::handle().inner());
}

fn state(status: Option<&Status>) -> TrayState {
    match status {
        None => TrayState::Offline,
        Some(status) if status.needs_attention() => TrayState::Attention,
        Some(status) if status.is_frozen() => TrayState::Frozen,
        Some(_) => TrayState::Fine,
    }
}

fn icon(state: TrayState) -> Image<'static> {
    match state {
        TrayState::Fine => include_image!("../icons/tray-ok.png"),
        TrayState::Attention => include_image!("../icons/tray-attention.png"),
        TrayState::Frozen => include_image!("../icons/tray-frozen.png"),
        TrayState::Offline => include_image!("../icons/tray-offline.png"),
    }
}

fn headline(status: Option<&Status>) -> &str {
    status.map_or("Not running", |status| status.headline.as_str())
}

fn problems_text(status: Option<&Status>) -> String {
    match status.map_or(0, Status::open_issues) {
        0 => "No problems".to_owned(),
        1 => "1 thing to look at".to_owned(),
        count => format!("{count} things to look at"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn icon_shape_follows_the_problem_state() {
        let healthy = Status::example(0);
        let with_lost_node = Status::example(1);

        assert_eq!(state(Some(&healthy)), TrayState::Fine);
        assert_eq!(state(Some(&with_lost_node)), TrayState::Attention);
        assert_eq!(state(Some(&healthy.freeze())), TrayState::Frozen);
        assert_eq!(state(Some(&with_lost_node.freeze())), TrayState::Attention);
        assert_eq!(state(None), TrayState::Offline);
    }

    #[test]
    fn menu_and_tooltip_show_the_headline_of_the_node() {
        let line = "10 of 11 agents are healthy";
        let row = json!({ "headline": line, "problems": [{ "severity": "critical" }] });
        let status: Status = serde_json::from_value(row).unwrap();

        assert_eq!(headline(Some(&status)), line);
        assert_eq!(status.tooltip(), format!("Covey: {line}"));
        assert_eq!(problems_text(Some(&status)), "1 thing to look at");
        assert_eq!(headline(None), "Not running");
    }
}
