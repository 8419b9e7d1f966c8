//! Embeds the panel, the icons and the permissions. If the panel is not built yet, a placeholder
//! page takes its place.

use std::{error::Error, fs, path::Path};

/// IPC commands that the panel calls. A page can reach no other function of the app.
const COMMANDS: &[&str] = &[
    "call",
    "subscribe",
    "see",
    "unsubscribe",
    "read_switches",
    "set_switch",
    "choose_paths",
    "save_file",
];

const PLACEHOLDER: &str = "<!doctype html>
<html lang=\"en\">
<head><meta charset=\"utf-8\"><title>Covey</title></head>
<body><p>The panel was not built: run <code>cargo xtask run</code></p></body>
</html>
";

fn main() -> Result<(), Box<dyn Error>> {
    let panel = Path::new("../ui/dist");
    println!("cargo::rerun-if-changed={}", panel.display());
    let page = panel.join("index.html");
    if !page.try_exists()? {
        fs::create_dir_all(panel)?;
        fs::write(page, PLACEHOLDER)?;
    }

    let manifest = tauri_build::AppManifest::new().commands(COMMANDS);
    tauri_build::try_build(tauri_build::Attributes::new().app_manifest(manifest))?;
    Ok(())
}
