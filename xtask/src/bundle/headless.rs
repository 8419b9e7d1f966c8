//! Static `covey` for Linux, as an archive and as the Debian package `covey-headless`.
//!
//! Both are made from one staged file tree. The archive holds its `usr` folder, to be unpacked into
//! `/usr/local`; the Debian package adds a systemd unit and the maintainer scripts.

use std::{
    env::consts::ARCH,
    fs,
    path::{Path, PathBuf},
};

use super::{PROGRAMS, Packing, help, notices};
use crate::{
    cross::{self, Target},
    files, packages, places,
    shell::{Cmd, Failure, cargo, cmd, io_failure, read},
};

/// Flag of rustc that links the C library into an executable.
pub(crate) const STATIC_FLAG: &str = "-Ctarget-feature=+crt-static";

/// Generated files, with their places below `share`.
const HELP_PLACES: [(&str, &str); 3] = [
    ("completion.bash", "bash-completion/completions/covey"),
    ("completion.zsh", "zsh/vendor-completions/_covey"),
    ("completion.fish", "fish/vendor_completions.d/covey.fish"),
];

/// Licences of Covey and of the linked C library, with their names in a package.
const LICENCES: [(&str, &str); 5] = [
    ("LICENSE", "copyright"),
    ("LICENSE-APACHE", "LICENSE-APACHE"),
    ("LICENSE-MIT", "LICENSE-MIT"),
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
    /// Returns the architecture of this computer; `None` if no headless package runs here.
    pub(crate) fn native() -> Option<Self> {
        [Self::Amd64, Self::Arm64]
            .into_iter()
            .find(|architecture| cfg!(target_os = "linux") && architecture.machine() == ARCH)
    }

    /// Returns the name that Debian uses.
    fn debian_name(self) -> &'static str {
        match self {
            Self::Amd64 => "amd64",
            Self::Arm64 => "arm64",
        }
    }

    /// Returns the name that `uname -m` prints.
    fn machine(self) -> &'static str {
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

    let triple = format!("{}-unknown-linux-gnu", architecture.machine());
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

/// Packs the archive and the Debian package.
pub(crate) fn pack(packing: &Packing<'_>, architecture: Architecture) -> Result<(), Failure> {
    let machine = architecture.machine();
    let Packing { version, output, .. } = packing;

    let staging = files::empty_folder(places::target().join("staging").join(machine))?;
    let root = staging.join("root");
    let prefix = root.join("usr");
    stage_prefix(packing.programs, machine, &staging, &prefix)?;
    stage_debian(&root, version, architecture.debian_name())?;

    // Without entries for folders, unpacking leaves the modes and links of `/usr/local` unchanged.
    let paths = files::below(&prefix, "")?;
    let relative_paths: Vec<&Path> = paths
        .iter()
        .filter_map(|path| path.strip_prefix(&prefix).ok())
        .collect();
    let archive = output.join(format!("covey-{version}-linux-{machine}.tar.gz"));
    let gzip = if packing.is_for_check { "gzip -1" } else { "gzip -9" };
    cmd("tar")
        .words("--owner=0 --group=0 --numeric-owner -I")
        .arg(gzip)
        .arg("-cf")
        .arg(archive)
        .args(&relative_paths)
        .folder(&prefix)
        .read()?;

    let deb_options = if packing.is_for_check { "-Znone" } else { "-Zxz" };
    cmd("dpkg-deb")
        .args(&["--root-owner-group", deb_options, "--build"])
        .arg(root)
        .arg(output)
        .run()
}

/// Fills `prefix` with `bin` and `share`.
fn stage_prefix(
    programs: &Path,
    machine: &str,
    staging: &Path,
    prefix: &Path,
) -> Result<(), Failure> {
    for name in PROGRAMS {
        install("755")
            .arg("--strip")
            .arg(format!("--strip-program={machine}-linux-gnu-strip"))
            .arg(programs.join(name))
            .arg(prefix.join("bin").join(name))
            .read()?;
    }

    // The program generates its own help, so a build for another processor needs an emulator.
    let runner = if machine == ARCH {
        "env".to_owned()
    } else {
        packages::ensure(packages::QEMU)?;
        format!("qemu-{machine}-static")
    };
    help::write(|| cmd(&runner).arg(prefix.join("bin/covey")), staging)?;

    let share = prefix.join("share");
    let pages = files::below(&staging.join("man1"), ".1")?;
    install("644")
        .arg("-t")
        .arg(share.join("man/man1"))
        .args(&pages)
        .read()?;
    for (name, place) in HELP_PLACES {
        install("644").arg(staging.join(name)).arg(share.join(place)).read()?;
    }

    let documents = share.join("doc/covey-headless");
    let triple = format!("{machine}-unknown-linux-gnu");
    let notices = notices::write(cross::PACKAGES, &triple, staging)?;
    install("644").arg("-t").arg(&documents).arg(notices).read()?;
    for (path, name) in LICENCES {
        install("644").arg(path).arg(documents.join(name)).read()?;
    }

    Ok(())
}

/// Adds the unit, the scripts and the description of the package to `root`.
fn stage_debian(root: &Path, version: &str, architecture: &str) -> Result<(), Failure> {
    let sources = places::root().join("packaging/debian");
    let units = root.join("lib/systemd/system");
    install("644")
        .arg("-t")
        .arg(units)
        .arg(sources.join("covey.service"))
        .read()?;

    let scripts = ["postinst", "prerm", "postrm"].map(|name| sources.join(name));
    install("755")
        .arg("-t")
        .arg(root.join("DEBIAN"))
        .args(&scripts)
        .read()?;

    let usage = cmd("du").arg("-sk").arg(root).read()?;
    let size_kib = usage.split_whitespace().next().unwrap_or_default();
    let fields = read(&sources.join("control"))?;
    let text = format!(
        "{fields}Version: {version}\nArchitecture: {architecture}\nInstalled-Size: {size_kib}\n"
    );

    let path = root.join("DEBIAN/control");
    fs::write(&path, text).map_err(|source| io_failure(&path, source))
}

/// Returns a command that copies files and creates their folders, regardless of the umask.
fn install(mode: &str) -> Cmd {
    cmd("install").args(&["-D", "-m", mode])
}
