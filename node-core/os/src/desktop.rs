//! Detects whether the user has a graphical desktop, and opens their browser.

use std::{
    env, io,
    process::{Command, Stdio},
    thread,
};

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
