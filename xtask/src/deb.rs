//! Check of the Debian package: contents, start, and declared dependencies against linked
//! libraries.

use std::{fs, path::Path};

use crate::{
    bundle::{self, Profile},
    depends, files, javascript, places,
    shell::{Failure, cmd, io_failure, print_line},
};

/// Files that the package installs, besides icons.
const HOLDS: [&str; 9] = [
    "usr/bin/covey",
    "usr/bin/covey-guard",
    "usr/bin/covey-desktop",
    "usr/share/applications/Covey.desktop",
    "usr/share/man/man1/covey.1",
    "usr/share/man/man1/covey-start.1",
    "usr/share/bash-completion/completions/covey",
    "usr/share/zsh/vendor-completions/_covey",
    "usr/share/fish/vendor_completions.d/covey.fish",
];

/// Parts of the desktop entry by which a desktop opens links of Covey.
const LINKS: [&str; 2] = ["MimeType=x-scheme-handler/covey;", "%u"];

/// Library of the tray. The app loads this library at run time, so no linker lists the dependency.
const LOADED: &str = "libayatana-appindicator3-1";

/// Builds the package, unpacks it, compares linked libraries with declared dependencies, and tests
/// the window.
pub(crate) fn check() -> Result<(), Failure> {
    let made = bundle::make(Profile::Debug)?;
    let Some(package) = made.iter().find(|path| path.extension().is_some_and(|e| e == "deb"))
    else {
        return Err(Failure::Missing("the bundler made no .deb".to_owned()));
    };
    let unpacked = places::target().join("unpacked");
    if unpacked.exists() {
        fs::remove_dir_all(&unpacked).map_err(|source| io_failure(&unpacked, source))?;
    }
    cmd("dpkg-deb").arg("-x").arg(package).arg(&unpacked).run()?;

    let declared = cmd("dpkg-deb").arg("-f").arg(package).arg("Depends").read()?;
    print_line(&format!("  Depends: {}", declared.trim()));
    let mut lines = findings(&unpacked, &declared)?;
    let recommended = cmd("dpkg-deb").arg("-f").arg(package).arg("Recommends").read()?;
    if !recommended.contains(LOADED) {
        lines.push(format!("the package does not recommend {LOADED}"));
    }
    if !lines.is_empty() {
        return Err(Failure::Findings { check: "package", lines });
    }
    cmd("env").arg(unpacked.join("usr/bin/covey")).arg("--version").run()?;
    javascript::test_window(&unpacked.join("usr/bin/covey-desktop"))
}

fn findings(unpacked: &Path, declared: &str) -> Result<Vec<String>, Failure> {
    let mut lines = Vec::new();
    for file in HOLDS.iter().filter(|file| !unpacked.join(file).is_file()) {
        lines.push(format!("the package does not hold /{file}"));
    }
    let entry = fs::read_to_string(unpacked.join("usr/share/applications/Covey.desktop"));
    let entry = entry.unwrap_or_default();
    for part in LINKS.iter().filter(|part| !entry.contains(**part)) {
        lines.push(format!("the desktop entry lacks {part}, so links of Covey do not open"));
    }
    let provided = depends::closure(declared)?;
    for program in files::below(&unpacked.join("usr/bin"), "")? {
        for (library, package) in depends::libraries(&program)? {
            if !provided.contains(&package) {
                let program = program.display();
                lines
                    .push(format!("{program} links {library} of {package}, which is not declared"));
            }
        }
    }
    Ok(lines)
}
