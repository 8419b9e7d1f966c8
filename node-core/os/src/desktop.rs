//! Detects whether the user has a graphical desktop, opens their browser, and finds the entry that
//! starts the app at login.

use std::{
    env, io,
    path::PathBuf,
    process::{Command, Stdio},
    thread,
};

use crate::profile::DEFAULT_PROFILE;

/// Registry key of Windows with the commands that run at login.
pub const RUN_KEY: &str = r"HKCU\Software\Microsoft\Windows\CurrentVersion\Run";
/// Identifier of the app, as in `src-tauri/tauri.conf.json`.
const APP_ID: &str = "org.covey.desktop";

/// Windows flag that starts a process without a console window.
#[cfg(windows)]
pub const CREATE_NO_WINDOW: u32 = 0x0800_0000;

/// Program that opens an address in the default browser.
const OPENER: &[&str] = if cfg!(target_os = "macos") {
    &["open"]
} else if cfg!(windows) {
    &["rundll32", "url.dll,FileProtocolHandler"]
} else {
    &["xdg-open"]
};

/// Returns `true` if a display is configured; systems other than Linux always have one.
#[must_use]
pub fn has_display() -> bool {
    if !cfg!(target_os = "linux") {
        return true;
    }

    ["DISPLAY", "WAYLAND_DISPLAY"]
        .into_iter()
        .filter_map(env::var_os)
        .any(|value| !value.is_empty())
}

/// Opens an address in the default browser.
///
/// # Errors
///
/// Fails if there is no display, or if the program that opens addresses cannot be started.
pub fn open(url: &str) -> io::Result<()> {
    if !has_display() {
        return Err(io::Error::new(io::ErrorKind::Unsupported, "there is no display"));
    }
    let Some((program, arguments)) = OPENER.split_first() else {
        return Ok(());
    };

    // Keep the browser's output out of our terminal.
    let mut child = Command::new(program)
        .args(arguments)
        .arg(url)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| io::Error::new(error.kind(), format!("{program}: {error}")))?;

    // Reap the child on a detached thread, so that no zombie process remains.
    drop(thread::spawn(move || child.wait()));
    Ok(())
}

/// Returns the identifier of the app. Each profile has its own, so that a second start activates
/// the window of the same profile.
#[must_use]
pub fn app_id(profile: &str) -> String {
    if profile == DEFAULT_PROFILE {
        APP_ID.to_owned()
    } else {
        // D-Bus allows no name part that begins with a digit.
        format!("{APP_ID}.profile-{profile}")
    }
}

/// Returns the file whose presence makes Linux or macOS start an app at login; `None` without a
/// home folder.
#[must_use]
pub fn login_file(app_id: &str) -> Option<PathBuf> {
    if cfg!(target_os = "macos") {
        return Some(env::home_dir()?.join(format!("Library/LaunchAgents/{app_id}.plist")));
    }

    let chosen = env::var_os("XDG_CONFIG_HOME").map(PathBuf::from);
    let config = chosen
        .filter(|folder| folder.is_absolute())
        .or_else(|| Some(env::home_dir()?.join(".config")))?;
    Some(config.join(format!("autostart/{app_id}.desktop")))
}

/// Returns `true` if the system starts an app at login.
#[must_use]
pub fn starts_at_login(app_id: &str) -> bool {
    if !cfg!(windows) {
        return login_file(app_id).is_some_and(|file| file.exists());
    }

    let mut query = Command::new("reg");
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(&mut query, CREATE_NO_WINDOW);
    let output = query.args(["query", RUN_KEY, "/v", app_id]).output();
    output.is_ok_and(|output| output.status.success())
}
