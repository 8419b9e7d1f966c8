//! File dialogs of the system, and files that are dropped on a window.
//!
//! A web page never learns the paths of files. The app therefore shows the dialogs and receives the
//! drops, and passes the paths to the panel.

use std::{
    fs::OpenOptions,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

use rfd::AsyncFileDialog;
use serde::Deserialize;
use serde_json::Value;
use tauri::WebviewWindow;

/// Name of the event that passes dropped paths to the page; `ui/src/lib/ipc/tauri.ts` listens.
const DROP_EVENT: &str = "covey-drop";

/// Request for files or folders.
#[derive(Debug, Deserialize)]
pub(crate) struct PathRequest {
    title: String,
    kind: PathKind,
    #[serde(default)]
    multiple: bool,
}

/// Kind of the entries that a dialog offers.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "snake_case")]
enum PathKind {
    File,
    Folder,
}

/// Shows the dialog that opens files or folders. Returns no path if the dialog is cancelled.
pub(crate) async fn choose(window: &WebviewWindow, request: PathRequest) -> Vec<String> {
    let dialog = AsyncFileDialog::new().set_parent(window).set_title(request.title);
    let chosen = match (request.kind, request.multiple) {
        (PathKind::File, true) => dialog.pick_files().await,
        (PathKind::File, false) => dialog.pick_file().await.map(|file| vec![file]),
        (PathKind::Folder, true) => dialog.pick_folders().await,
        (PathKind::Folder, false) => dialog.pick_folder().await.map(|folder| vec![folder]),
    };

    let Some(files) = chosen else { return Vec::new() };
    files.iter().map(|file| file.path().display().to_string()).collect()
}

/// Shows the dialog that saves a file, and writes the file. Returns its path; `None` if the dialog
/// is cancelled.
///
/// # Errors
///
/// A message for the user if the file cannot be written.
pub(crate) async fn save(
    window: &WebviewWindow,
    name: String,
    content: &[u8],
) -> Result<Option<String>, String> {
    let dialog = AsyncFileDialog::new().set_parent(window).set_file_name(name);
    let Some(file) = dialog.save_file().await else {
        return Ok(None);
    };

    let path = file.path().display().to_string();
    match write_private(file.path(), content) {
        Ok(()) => Ok(Some(path)),
        Err(error) => Err(format!("{path} was not saved: {error}")),
    }
}

/// Writes a file. On Unix, only this user can read a new one, because it may be a recovery sheet.
fn write_private(path: &Path, content: &[u8]) -> io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.open(path)?.write_all(content)
}

/// Passes dropped files and folders to the page.
pub(crate) fn forward_drop(window: &WebviewWindow, paths: &[PathBuf]) {
    if let Err(error) = window.eval(drop_script(paths)) {
        tracing::warn!(%error, "cannot pass dropped files to the panel");
    }
}

/// Returns the script that dispatches [`DROP_EVENT`]. JSON is also a valid, escaped JavaScript
/// literal.
fn drop_script(paths: &[PathBuf]) -> String {
    let paths: Value = paths.iter().map(|path| path.display().to_string()).collect();
    format!("dispatchEvent(new CustomEvent('{DROP_EVENT}', {{ detail: {paths} }}))")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_of_a_dropped_file_cannot_end_the_script() {
        let script = drop_script(&[PathBuf::from("/a\"]}));\nalert(1)")]);

        assert!(script.ends_with(r#"{ detail: ["/a\"]}));\nalert(1)"] }))"#), "{script}");
    }
}
