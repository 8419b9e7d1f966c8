//! Preferences of a person for the app on this device, in one file.
//!
//! The file is `preferences.json` in the app's configuration folder. Unlike the settings of the
//! cluster, it is not shared with other computers.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};
use tauri::{AppHandle, Manager as _};

/// Preferences of a person.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Preferences {
    /// Subjects without notifications.
    pub(crate) muted: BTreeSet<Subject>,
    /// Last size of the panel's window.
    pub(crate) window: WindowSize,
}

/// Subject of notifications.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Subject {
    JoinRequests,
    Connections,
    Agents,
    Problems,
    Alerts,
    Questions,
}

impl Subject {
    /// Every subject with its caption, in the order of the menu.
    pub(crate) const ALL: [(Self, &str); 6] = [
        (Self::JoinRequests, "Join requests"),
        (Self::Connections, "Lost computers"),
        (Self::Agents, "Agents and their data"),
        (Self::Problems, "Disks, schedules and the cluster"),
        (Self::Alerts, "Problems by your own rules"),
        (Self::Questions, "Questions"),
    ];
}

/// Size of a window in logical pixels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WindowSize {
    pub(crate) width: u32,
    pub(crate) height: u32,
    /// `true` for a maximized window; `width` and `height` then hold its size before maximizing.
    pub(crate) maximized: bool,
}

impl Default for WindowSize {
    fn default() -> Self {
        Self { width: 1_280, height: 800, maximized: false }
    }
}

/// Reads the preferences; returns the defaults if the file is missing or unreadable.
pub(crate) fn read(app: &AppHandle) -> Preferences {
    match file(app) {
        Some(file) => read_file(&file),
        None => Preferences::default(),
    }
}

/// Changes the preferences. Call it only on the main thread, because concurrent changes would
/// overwrite each other.
pub(crate) fn change(app: &AppHandle, apply: impl FnOnce(&mut Preferences)) {
    let Some(file) = file(app) else { return };

    let mut preferences = read_file(&file);
    apply(&mut preferences);

    if let Err(error) = write_file(&file, &preferences) {
        tracing::warn!(%error, "preferences could not be written");
    }
}

fn file(app: &AppHandle) -> Option<PathBuf> {
    let folder = app.path().app_config_dir().ok()?;
    Some(folder.join("preferences.json"))
}

fn read_file(file: &Path) -> Preferences {
    let text = fs::read_to_string(file).unwrap_or_default();
    serde_json::from_str(&text).unwrap_or_default()
}

fn write_file(file: &Path, preferences: &Preferences) -> io::Result<()> {
    if let Some(folder) = file.parent() {
        fs::create_dir_all(folder)?;
    }

    fs::write(file, serde_json::to_string_pretty(preferences)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preferences_round_trip_and_missing_fields_get_defaults() {
        let muted = [Subject::Agents].into();
        let window = WindowSize { width: 900, height: 700, maximized: true };
        let preferences = Preferences { muted, window };

        let text = serde_json::to_string(&preferences).unwrap();

        assert_eq!(serde_json::from_str::<Preferences>(&text).unwrap(), preferences);
        let from_older_file: Preferences =
            serde_json::from_str(r#"{"muted": ["agents"]}"#).unwrap();
        assert_eq!(from_older_file.window, WindowSize::default());
    }
}
