//! Check of the app's Debian package, the stage `deb` of `cargo xtask lint`.
//!
//! The package must contain the expected files, and its `covey` must start. It must also depend on
//! the libraries of the window, or it would fail on a fresh system. A release must be able to
//! list the libraries inside it.

use crate::{
    bundle::{self, Packing, Profile},
    files, packages, panel, places,
    release::dependencies,
    shell::{Failure, cmd, print_line, read},
};

/// Some of the files that the package installs.
const EXPECTED_FILES: [&str; 13] = [
    "usr/bin/covey",
    "usr/bin/covey-address-helper",
    "usr/bin/covey-guard",
    "usr/bin/covey-desktop",
    "usr/share/applications/Covey.desktop",
    "usr/share/icons/hicolor/128x128/apps/covey-desktop.png",
    "usr/share/doc/covey/copyright",
    "usr/share/doc/covey/THIRD-PARTY-NOTICES.txt",
    "usr/share/man/man1/covey.1.gz",
    "usr/share/man/man1/covey-start.1.gz",
    "usr/share/bash-completion/completions/covey",
    "usr/share/zsh/vendor-completions/_covey",
    "usr/share/fish/vendor_completions.d/covey.fish",
];

/// Lines of the desktop entry by which a desktop starts the app, and opens links of Covey.
const ENTRY_LINES: [&str; 2] = ["Exec=covey-desktop %u", "MimeType=x-scheme-handler/covey;"];

/// Some of the packages that the package needs or recommends.
const EXPECTED_RELATIONS: [&str; 3] =
    ["libc6 (>=", "libwebkit2gtk-4.1-0", "libayatana-appindicator3-1"];

/// Start of a row of each kind in the list of dependencies.
const EXPECTED_ROWS: [&str; 3] = ["c\tSQLite\t3.", "crate\ttokio\t1.", "npm\tsvelte\t"];

/// Builds the package, unpacks it, and checks its files and its dependencies.
pub(crate) fn check() -> Result<(), Failure> {
    if !packages::has_dpkg() {
        return Err(Failure::Unsupported("this system does not use dpkg".to_owned()));
    }

    panel::build()?;
    let folder = files::empty_folder(places::target().join("unpacked"))?;
    let packing = Packing { version: "1", sources: None, output: &folder, is_for_check: true };
    let package = bundle::make_deb(Profile::Debug, &packing)?;
    cmd("dpkg-deb").arg("-x").args(&[&package, &folder]).run()?;

    let mut lines = Vec::new();
    for file in EXPECTED_FILES.iter().filter(|file| !folder.join(file).is_file()) {
        lines.push(format!("the package does not hold /{file}"));
    }

    let entry = read(&folder.join("usr/share/applications/Covey.desktop")).unwrap_or_default();
    for line in ENTRY_LINES.iter().filter(|line| !entry.contains(*line)) {
        lines.push(format!("the desktop entry lacks {line}"));
    }

    let relations = cmd("dpkg-deb")
        .arg("-f")
        .arg(package)
        .words("Depends Recommends")
        .read()?;
    print_line(relations.trim());
    for name in EXPECTED_RELATIONS.iter().filter(|name| !relations.contains(*name)) {
        lines.push(format!("the package does not ask for {name}"));
    }

    let rows = dependencies::source_rows(bundle::DESKTOP_PACKAGES, "host-tuple")?;
    for start in EXPECTED_ROWS {
        if !rows.iter().any(|row| row.starts_with(start)) {
            lines.push(format!("the list of dependencies lacks {start}"));
        }
    }

    if !lines.is_empty() {
        return Err(Failure::Findings { check: "package", lines });
    }

    cmd("env").arg(folder.join("usr/bin/covey")).arg("--version").run()
}
