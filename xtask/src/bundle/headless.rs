//! Static `covey` for Linux, as an archive and as the Debian package `covey-headless`.
//!
//! Both are made from one staged file tree. The archive holds its `usr` folder, to be unpacked into
//! `/usr/local`; `debian` adds the systemd units and the maintainer scripts.

use std::{
    env::consts::ARCH,
    path::{Path, PathBuf},
};

use super::{
    PROGRAMS, Packing,
    debian::{self, Package, Tree},
    prefix::{self, Content, install},
};
use crate::{
    cross::{self, Target},
    files, packages, places,
    shell::{Failure, cargo, cmd},
};

/// Flag of rustc that links the C library into an executable.
pub(crate) const STATIC_FLAG: &str = "-Ctarget-feature=+crt-static";

/// Licences of the linked C library, with their names in a package.
const GLIBC_LICENCES: [(&str, &str); 2] = [
    ("/usr/share/doc/libc6/copyright", "glibc/copyright"),
    ("/usr/share/common-licenses/LGPL-2.1", "glibc/LGPL-2.1"),
];

/// Processor of a package.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Architecture {
    Amd64,
    Arm64,
}

impl Architecture {
    /// All processors for which there are packages.
    pub(crate) const ALL: [Self; 2] = [Self::Amd64, Self::Arm64];

    /// Returns the architecture of this computer; `None` if no headless package runs here.
    pub(crate) fn native() -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|architecture| cfg!(target_os = "linux") && architecture.machine() == ARCH)
    }

    /// Returns the name that Debian uses.
    pub(crate) fn debian_name(self) -> &'static str {
        match self {
            Self::Amd64 => "amd64",
            Self::Arm64 => "arm64",
        }
    }

    /// Returns the name of the target in Rust.
    pub(crate) fn triple(self) -> String {
        format!("{}-unknown-linux-gnu", self.machine())
    }

    /// Returns the name that `uname -m` prints.
    pub(crate) fn machine(self) -> &'static str {
        match self {
            Self::Amd64 => "x86_64",
            Self::Arm64 => "aarch64",
        }
    }
}

/// Builds the programs as they are shipped, and returns their folder. `further_packages` are
/// arguments of cargo.
pub(crate) fn build(
    architecture: Architecture,
    further_packages: &str,
) -> Result<PathBuf, Failure> {
    packages::ensure(packages::COMPILER)?;

    let triple = architecture.triple();
    let call = match architecture {
        Architecture::Amd64 => cargo().env("CARGO_ENCODED_RUSTFLAGS", STATIC_FLAG),
        Architecture::Arm64 => Target::LinuxArm64.cargo()?,
    };

    // With `--target`, the flag does not reach macros, which cannot be static.
    call.words("build --profile dist --bins -p covey-node")
        .words(cross::PACKAGES)
        .words(further_packages)
        .arg("--target")
        .arg(&triple)
        .run()?;

    Ok(places::target().join(triple).join("dist"))
}

/// Packs the archive and the Debian package from the executables in `programs`.
pub(crate) fn pack(
    programs: &Path,
    architecture: Architecture,
    packing: &Packing<'_>,
) -> Result<(), Failure> {
    let tree = stage(programs, architecture)?;

    // Without entries for folders, unpacking leaves the modes and links of `/usr/local` unchanged.
    let prefix = tree.root.join("usr");
    let paths = files::relative_paths(&prefix, &prefix)?;
    let name = format!("covey-{}-linux-{}.tar.gz", packing.version, architecture.machine());
    let gzip = if packing.is_for_check { "gzip -1" } else { "gzip -9" };
    cmd("tar")
        .words("--owner=0 --group=0 --numeric-owner -I")
        .arg(gzip)
        .arg("-cf")
        .arg(packing.output.join(name))
        .args(&paths)
        .folder(&prefix)
        .read()?;

    debian::pack(&tree, packing)?;
    Ok(())
}

/// Stages the files of both from the executables in `programs`.
pub(crate) fn stage(programs: &Path, architecture: Architecture) -> Result<Tree, Failure> {
    let work = files::empty_folder(places::target().join("staging").join(architecture.machine()))?;
    let root = work.join("root");
    let content = Content {
        name: Package::HEADLESS,
        folder: programs,
        programs: &PROGRAMS,
        crates: cross::PACKAGES,
        architecture,
    };
    prefix::stage(&content, &work, &root.join("usr"))?;

    let documents = root.join("usr/share/doc").join(Package::HEADLESS);
    for (path, name) in GLIBC_LICENCES {
        install("644").arg(path).arg(documents.join(name)).read()?;
    }

    Ok(Tree { root, package: Package::Headless, architecture })
}
