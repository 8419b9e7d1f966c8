//! Files of the Debian package `covey`: the app with its menu entry, and the command line.

use std::path::Path;

use super::{
    APP, DESKTOP_PACKAGES, PROGRAMS,
    debian::{Package, Tree},
    headless::Architecture,
    prefix::{self, Content, install},
};
use crate::{
    files, packages, places,
    shell::{Failure, cmd, write},
};

const ICON_SIZES: [&str; 3] = ["32x32", "128x128", "512x512"];

/// Stages the package from `programs`, a folder of executables for this computer.
pub(crate) fn stage(programs: &Path) -> Result<Tree, Failure> {
    packages::ensure(packages::DEBIAN_PACKAGE)?;
    let Some(architecture) = Architecture::native() else {
        return Err(Failure::Unsupported("there is no package for this processor".to_owned()));
    };

    let work = files::empty_folder(places::target().join("staging/desktop-deb"))?;
    let root = work.join("root");
    let prefix = root.join("usr");
    let content = Content {
        name: Package::DESKTOP,
        folder: programs,
        programs: &[&PROGRAMS[..], &[APP]].concat(),
        crates: DESKTOP_PACKAGES,
        architecture,
    };
    prefix::stage(&content, &work, &prefix)?;

    let entry = prefix.join("share/applications/Covey.desktop");
    install("644").arg("src-tauri/covey.desktop").arg(entry).read()?;
    for size in ICON_SIZES {
        let icon = prefix.join(format!("share/icons/hicolor/{size}/apps/{APP}.png"));
        install("644").arg(format!("icons/{size}.png")).arg(icon).read()?;
    }

    let libraries = linked_packages(&prefix.join("bin"), &work)?;
    Ok(Tree { root, package: Package::Desktop { libraries }, architecture })
}

/// Returns the packages of the libraries that the programs in `folder` link, each with the oldest
/// version that has their symbols.
fn linked_packages(folder: &Path, work: &Path) -> Result<String, Failure> {
    // The tool runs only in a folder that looks like the source of a package.
    write(&work.join("debian/control"), "")?;
    let answer = cmd("dpkg-shlibdeps")
        .arg("-O")
        .args(&files::below(folder, "")?)
        .folder(work)
        .read()?;

    match answer.trim().strip_prefix("shlibs:Depends=") {
        Some(libraries) => Ok(libraries.to_owned()),
        None => Err(Failure::Missing("dpkg-shlibdeps found no library of the app".to_owned())),
    }
}
