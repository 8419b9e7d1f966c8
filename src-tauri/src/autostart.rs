//! Start of the app at login, hidden in the tray.
//!
//! The app keeps no setting for this. It reads and writes the system's own entry: a desktop file on
//! Linux, a launch agent on macOS, and a registry value on Windows.

use std::io;

use tauri::{AppHandle, Manager as _, process::current_binary};

use crate::arguments::Arguments;

/// Returns `true` if the system starts the app at login.
pub(crate) fn is_on(app: &AppHandle) -> bool {
    covey_os::desktop::starts_at_login(&app.config().identifier)
}

/// Enables or disables the start of the app at login.
///
/// # Errors
///
/// The system refused the change.
pub(crate) fn set(app: &AppHandle, on: bool) -> io::Result<()> {
    if on {
        system::add(app, &command(app)?)
    } else {
        system::remove(app)
    }
}

/// Returns the program and the arguments that the system runs at login.
fn command(app: &AppHandle) -> io::Result<Vec<String>> {
    let program = current_binary(&app.env())?.to_string_lossy().into_owned();
    let profile = app.state::<Arguments>().profile.clone();
    Ok(vec![program, "--hidden".to_owned(), "--profile".to_owned(), profile])
}

/// Autostart on Linux and macOS, by a file in a well-known folder.
#[cfg(not(windows))]
mod system {
    use std::{fs, io, path::PathBuf};

    use tauri::AppHandle;

    pub(super) fn add(app: &AppHandle, command: &[String]) -> io::Result<()> {
        let file = file(app)?;
        if let Some(folder) = file.parent() {
            fs::create_dir_all(folder)?;
        }

        let text = if cfg!(target_os = "macos") {
            launch_agent_plist(&app.config().identifier, command)
        } else {
            desktop_entry(command)
        };
        fs::write(file, text)
    }

    pub(super) fn remove(app: &AppHandle) -> io::Result<()> {
        fs::remove_file(file(app)?)
    }

    /// Returns the path of the file whose presence makes the system start the app.
    fn file(app: &AppHandle) -> io::Result<PathBuf> {
        covey_os::desktop::login_file(&app.config().identifier)
            .ok_or_else(|| io::Error::other("this user has no home folder"))
    }

    /// Desktop entry (Desktop Application Autostart Specification).
    fn desktop_entry(command: &[String]) -> String {
        let words: Vec<String> = command.iter().map(|word| quote_for_exec(word)).collect();
        format!("[Desktop Entry]\nType=Application\nName=Covey\nExec={}\n", words.join(" "))
    }

    /// Quotes one word for the `Exec` line of a desktop entry.
    fn quote_for_exec(word: &str) -> String {
        let mut escaped = String::new();
        for c in word.chars() {
            match c {
                '"' | '\\' | '`' | '$' => escaped.push('\\'),
                '%' => escaped.push('%'),
                _ => {}
            }
            escaped.push(c);
        }

        // The string syntax of desktop entries needs each backslash escaped a second time.
        format!("\"{}\"", escaped.replace('\\', r"\\"))
    }

    /// Property list of a launch agent.
    fn launch_agent_plist(label: &str, command: &[String]) -> String {
        let mut words = String::new();
        for word in command {
            let escaped = word.replace('&', "&amp;").replace('<', "&lt;");
            words.push_str(&format!("<string>{escaped}</string>"));
        }

        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<plist version=\"1.0\"><dict>\
             <key>Label</key><string>{label}</string>\
             <key>ProgramArguments</key><array>{words}</array>\
             <key>RunAtLoad</key><true/></dict></plist>\n"
        )
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn special_characters_in_the_command_are_escaped() {
            let command = ["/opt/my $apps/covey", "--hidden"].map(str::to_owned);

            assert!(desktop_entry(&command).contains(r#"Exec="/opt/my \\$apps/covey" "--hidden""#));
            let agent = launch_agent_plist("org.covey", &["/opt/a&b".to_owned()]);
            assert!(agent.contains("<array><string>/opt/a&amp;b</string></array>"), "{agent}");
        }
    }
}

/// Autostart on Windows, by a value under a registry key.
#[cfg(windows)]
mod system {
    use std::{io, os::windows::process::CommandExt as _, process::Command};

    use covey_os::desktop::{CREATE_NO_WINDOW, RUN_KEY};
    use tauri::AppHandle;

    pub(super) fn add(app: &AppHandle, command: &[String]) -> io::Result<()> {
        let words: Vec<String> = command.iter().map(|word| format!("\"{word}\"")).collect();
        let name = &app.config().identifier;
        run_reg(&["add", RUN_KEY, "/f", "/v", name, "/t", "REG_SZ", "/d", &words.join(" ")])
    }

    pub(super) fn remove(app: &AppHandle) -> io::Result<()> {
        run_reg(&["delete", RUN_KEY, "/f", "/v", &app.config().identifier])
    }

    fn run_reg(arguments: &[&str]) -> io::Result<()> {
        let status = Command::new("reg")
            .args(arguments)
            .creation_flags(CREATE_NO_WINDOW)
            .status()?;
        if status.success() {
            Ok(())
        } else {
            Err(io::Error::other("the registry refused it"))
        }
    }
}
