//! Check of the app's Debian package, the stage `deb` of `cargo xtask lint`.
//!
//! The package must contain the expected files, and its `covey` must start. It must also declare a
//! dependency for every library that its programs link, or it would fail on a fresh system.

use std::{fs, path::Path};

use crate::{
    bundle::{self, Profile},
    depends, files, packages, panel, places,
    shell::{Failure, cmd, io_failure, print_line},
};

/// Files that the package installs, besides icons.
const EXPECTED_FILES: [&str; 11] = [
    "usr/bin/covey",
    "usr/bin/covey-address-helper",
    "usr/bin/covey-guard",
    "usr/bin/covey-desktop",
    "usr/share/applications/Covey.desktop",
    "usr/share/doc/covey/THIRD-PARTY-NOTICES.txt",
    "usr/share/man/man1/covey.1",
    "usr/share/man/man1/covey-start.1",
    "usr/share/bash-completion/completions/covey",
    "usr/share/zsh/vendor-completions/_covey",
    "usr/share/fish/vendor_completions.d/covey.fish",
];

/// Parts of the desktop entry by which a desktop opens links of Covey.
const LINK_HANDLER_PARTS: [&str; 2] = ["MimeType=x-scheme-handler/covey;", "%u"];

/// Library of the tray. The app loads this library at run time, so no linker lists the dependency.
const TRAY_LIBRARY: &str = "libayatana-appindicator3-1";

/// Builds the package, unpacks it, and compares linked libraries with declared dependencies.
pub(crate) fn check() -> Result<(), Failure> {
    if !packages::has_dpkg() {
        return Err(Failure::Unsupported("this system does not use dpkg".to_owned()));
    }

    panel::build()?;
    let built = bundle::make(Profile::Debug)?;
    let Some(package) = built.iter().find(|path| path.extension().is_some_and(|e| e == "deb"))
    else {
        return Err(Failure::Missing("the bundler made no .deb".to_owned()));
    };

    let unpack_folder = places::target().join("unpacked");
    if unpack_folder.exists() {
        fs::remove_dir_all(&unpack_folder).map_err(|source| io_failure(&unpack_folder, source))?;
    }
    cmd("dpkg-deb").arg("-x").arg(package).arg(&unpack_folder).run()?;

    let depends_field = cmd("dpkg-deb").arg("-f").arg(package).arg("Depends").read()?;
    print_line(&format!("  Depends: {}", depends_field.trim()));
    let mut lines = findings(&unpack_folder, &depends_field)?;

    let recommends_field = cmd("dpkg-deb").arg("-f").arg(package).arg("Recommends").read()?;
    if !recommends_field.contains(TRAY_LIBRARY) {
        lines.push(format!("the package does not recommend {TRAY_LIBRARY}"));
    }

    if !lines.is_empty() {
        return Err(Failure::Findings { check: "package", lines });
    }

    cmd("env")
        .arg(unpack_folder.join("usr/bin/covey"))
        .arg("--version")
        .run()
}

/// Returns one line for each missing file, missing part of the desktop entry, and undeclared
/// library.
fn findings(unpack_folder: &Path, depends_field: &str) -> Result<Vec<String>, Failure> {
    let mut lines = Vec::new();
    for file in EXPECTED_FILES {
        if !unpack_folder.join(file).is_file() {
            lines.push(format!("the package does not hold /{file}"));
        }
    }

    let entry_path = unpack_folder.join("usr/share/applications/Covey.desktop");
    let entry = fs::read_to_string(entry_path).unwrap_or_default();
    for part in LINK_HANDLER_PARTS {
        if !entry.contains(part) {
            lines.push(format!("the desktop entry lacks {part}, so links of Covey do not open"));
        }
    }

    let installed_packages = depends::closure(depends_field)?;
    for program in files::below(&unpack_folder.join("usr/bin"), "")? {
        for (library, package) in depends::libraries(&program)? {
            if !installed_packages.contains(&package) {
                let program = program.display();
                lines
                    .push(format!("{program} links {library} of {package}, which is not declared"));
            }
        }
    }

    Ok(lines)
}
