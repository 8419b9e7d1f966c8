//! Files that all packages for Linux have below `/usr`: programs, help and licences.

use std::{
    env::consts::ARCH,
    path::{Path, PathBuf},
};

use super::{headless::Architecture, help, notices};
use crate::{
    files, packages,
    shell::{Cmd, Failure, cmd},
};

/// Generated files, with their places below `share`.
const HELP_PLACES: [(&str, &str); 3] = [
    ("completion.bash", "bash-completion/completions/covey"),
    ("completion.zsh", "zsh/vendor-completions/_covey"),
    ("completion.fish", "fish/vendor_completions.d/covey.fish"),
];

/// Documents of the tree, with their names in a package.
const DOCUMENTS: [(&str, &str); 4] = [
    ("xtask/src/bundle/copyright.txt", "copyright"),
    ("LICENSE-APACHE", "LICENSE-APACHE"),
    ("LICENSE-MIT", "LICENSE-MIT"),
    ("CHANGELOG.md", "NEWS"),
];

/// Content of a package.
#[derive(Debug)]
pub(super) struct Content<'a> {
    /// Name of the package, and of its folder of documents.
    pub(super) name: &'a str,
    /// Folder of the built executables.
    pub(super) folder: &'a Path,
    pub(super) programs: &'a [&'a str],
    /// Crates of the programs, as arguments of cargo.
    pub(super) crates: &'a str,
    pub(super) architecture: Architecture,
}

/// Fills `prefix` with `bin` and `share`. Intermediate files go to `work`.
pub(super) fn stage(content: &Content<'_>, work: &Path, prefix: &Path) -> Result<(), Failure> {
    let machine = content.architecture.machine();
    for name in content.programs {
        install("755")
            .arg("--strip")
            .arg(format!("--strip-program={machine}-linux-gnu-strip"))
            .arg(content.folder.join(name))
            .arg(prefix.join("bin").join(name))
            .read()?;
    }

    stage_help(machine, work, prefix)?;

    let documents = prefix.join("share/doc").join(content.name);
    let notices = notices::write(content.crates, &content.architecture.triple(), work)?;
    install("644").arg("-t").arg(&documents).arg(notices).read()?;
    for (path, name) in DOCUMENTS {
        install("644").arg(path).arg(documents.join(name)).read()?;
    }

    compress(&[documents.join("NEWS")])
}

/// Adds the manual pages and the completion scripts.
fn stage_help(machine: &str, work: &Path, prefix: &Path) -> Result<(), Failure> {
    // The program generates its own help, so a build for another processor needs an emulator.
    let runner = if machine == ARCH {
        "env".to_owned()
    } else {
        packages::ensure(packages::QEMU)?;
        format!("qemu-{machine}-static")
    };
    help::write(|| cmd(&runner).arg(prefix.join("bin/covey")), work)?;

    let share = prefix.join("share");
    for (name, place) in HELP_PLACES {
        install("644").arg(work.join(name)).arg(share.join(place)).read()?;
    }

    let manual = share.join("man/man1");
    let pages = files::below(&work.join("man1"), ".1")?;
    install("644").arg("-t").arg(&manual).args(&pages).read()?;
    compress(&files::below(&manual, ".1")?)
}

/// Replaces each file by `NAME.gz`, without a timestamp, as Debian's policy asks.
fn compress(paths: &[PathBuf]) -> Result<(), Failure> {
    cmd("gzip").words("-9 --no-name").args(paths).read()?;
    Ok(())
}

/// Returns a command that copies files and creates their folders, regardless of the umask.
pub(super) fn install(mode: &str) -> Cmd {
    cmd("install").args(&["-D", "-m", mode])
}
