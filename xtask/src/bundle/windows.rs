//! Installer for Windows, which NSIS makes from `packaging/windows/covey.nsi`.

use std::path::{Path, PathBuf};

use super::{DESKTOP_PACKAGES, Packing, notices};
use crate::{
    cross::Target,
    packages, places,
    shell::{Failure, cmd},
};

/// Builds the command line and the app, and returns their folder.
pub(super) fn build() -> Result<PathBuf, Failure> {
    Target::Windows
        .cargo()?
        .words("build --profile dist --workspace --bin covey --bin covey-desktop")
        .run()?;

    Ok(places::target().join(Target::Windows.triple()).join("dist"))
}

/// Packs the installer from the executables in `programs`.
pub(crate) fn pack(programs: &Path, packing: &Packing<'_>) -> Result<(), Failure> {
    packages::ensure(packages::NSIS)?;

    let Packing { version, output, is_for_check, .. } = packing;
    let installer = output.join(format!("covey-{version}-windows-x86_64-setup.exe"));
    notices::write(DESKTOP_PACKAGES, Target::Windows.triple(), programs)?;

    cmd("makensis")
        .words("-V2 -WX")
        .arg(if *is_for_check {
            "-XSetCompress off"
        } else {
            "-XSetCompressor /SOLID lzma"
        })
        .arg(format!("-DVERSION={version}"))
        .arg(format!("-DPROGRAMS={}", programs.display()))
        .arg(format!("-DINSTALLER={}", installer.display()))
        .arg("packaging/windows/covey.nsi")
        .run()
}
