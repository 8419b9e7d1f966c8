//! `cargo xtask icons`: renders every icon from `icons/covey.svg`.
//!
//! The tray icons show and hide groups of the same drawing, so states differ in shape, not only in
//! colour.

use std::{fs, path::Path};

use crate::{
    packages, pictures, places,
    shell::{Failure, cmd, io_failure, print_line},
};

/// Sizes of the application icon; 1024 is for the macOS bundle.
const SIZES: [u32; 8] = [16, 32, 48, 64, 128, 256, 512, 1024];

/// Sizes that are stored as PNG files in the tree; the other sizes exist only in `icon.ico` and
/// `icon.icns`.
const PNG_FILE_SIZES: [u32; 3] = [32, 128, 512];

/// Side of a tray icon in pixels: about enough for a desktop panel of 22 pixels at a scale of 3.
const TRAY_ICON_SIZE: u32 = 64;

/// States of the tray icon, with the style sheet of each.
const STATES: [(&str, &str); 4] = [
    ("ok", ""),
    ("attention", "#attention { display: inline } #right { display: none }"),
    ("frozen", "#frozen { display: inline } #right { display: none }"),
    ("offline", "#offline { display: inline } #flock { display: none } #tile { fill: #3d4650 }"),
];

/// Renders all icons into `icons/`.
pub(crate) fn icons(_: &[String]) -> Result<(), Failure> {
    packages::ensure(packages::ICONS)?;

    let folder = places::root().join("icons");
    let scratch = places::target().join("icons");
    fs::create_dir_all(&scratch).map_err(|source| io_failure(&scratch, source))?;

    let mut images = Vec::new();
    for size in SIZES {
        let file = scratch.join(format!("{size}.png"));
        draw(&folder, "", size, &file, &scratch)?;

        let picture = fs::read(&file).map_err(|source| io_failure(&file, source))?;
        if PNG_FILE_SIZES.contains(&size) {
            write(&folder.join(format!("{size}x{size}.png")), &picture)?;
        }
        images.push((size, picture));
    }

    for (state, style) in STATES {
        draw(&folder, style, TRAY_ICON_SIZE, &folder.join(format!("tray-{state}.png")), &scratch)?;
    }

    write(&folder.join("icon.ico"), &pictures::ico(&images))?;
    write(&folder.join("icon.icns"), &pictures::icns(&images))?;
    print_line(&format!("  the icons are in {}", folder.display()));
    Ok(())
}

/// Renders `covey.svg` of `folder` into the PNG `file`, with the style sheet `style` applied.
fn draw(folder: &Path, style: &str, size: u32, file: &Path, scratch: &Path) -> Result<(), Failure> {
    let sheet = scratch.join("style.css");
    write(&sheet, style.as_bytes())?;

    let size = size.to_string();
    cmd("rsvg-convert")
        .args(&["-w", &size, "-h", &size, "-s"])
        .arg(&sheet)
        .arg(folder.join("covey.svg"))
        .arg("-o")
        .arg(file)
        .run()
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), Failure> {
    fs::write(path, bytes).map_err(|source| io_failure(path, source))
}
