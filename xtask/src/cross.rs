//! `cargo xtask cross`: compiles Covey for another system.
//!
//! Linux builds for Windows and ARM64 with Debian's cross compilers. For macOS it only checks the
//! Rust code, because linking needs Apple's SDK. On the target system itself, the same commands use
//! the native tools.

mod sysroot;

use std::env::consts::{ARCH, OS};

use crate::{
    packages,
    shell::{Cmd, Failure, cargo},
};

const USAGE: &str = "cargo xtask cross windows | linux-arm64 | macos [CARGO ARGUMENT…]";

/// Packages of the command line and of its helpers, as arguments of cargo. Commands that select at
/// least these packages share the compiled dependencies.
pub(crate) const PACKAGES: &str = "-p covey -p covey-runner -p covey-vip";

/// Shortens debug builds, whose programs run only in emulators.
const CHEAP_PROFILE: &str = "--config profile.dev.incremental=false \
    --config profile.dev.package.serde.opt-level=0";

/// System and processor to compile for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Target {
    Windows,
    LinuxArm64,
    MacOs,
}

/// Runs cargo for the system that the first argument names. Without further arguments, builds
/// `covey` and its helpers, or checks them if they cannot be linked.
pub(crate) fn cross(arguments: &[String]) -> Result<(), Failure> {
    let Some((system, cargo_arguments)) = arguments.split_first() else {
        return Err(Failure::Usage(USAGE.to_owned()));
    };
    let Some(target) = Target::ALL.into_iter().find(|target| target.word() == system) else {
        return Err(Failure::Usage(USAGE.to_owned()));
    };

    let Some((subcommand, rest)) = cargo_arguments.split_first() else {
        let subcommand = if target.can_link() { "build" } else { "check" };
        return target
            .cargo()?
            .arg(subcommand)
            .words(PACKAGES)
            .words("-p covey-node --bins")
            .run();
    };

    let needs_linker = !["check", "clippy", "tree"].contains(&subcommand.as_str());
    if needs_linker && !target.can_link() {
        let text = "only a Mac can link programs for macOS; `check` and `clippy` work here";
        return Err(Failure::Usage(text.to_owned()));
    }

    target.subcommand(subcommand)?.args(rest).run()
}

/// Runs clippy for Windows and macOS, on the node, the command line and the window. ARM64 Linux has
/// the same code as x86-64, and the stage `systems` compiles it.
pub(crate) fn lint() -> Result<(), Failure> {
    for target in [Target::Windows, Target::MacOs] {
        target
            .subcommand("clippy")?
            .words(PACKAGES)
            .words("-p covey-desktop")
            .words("--keep-going -- -D warnings")
            .run()?;
    }

    Ok(())
}

impl Target {
    const ALL: [Self; 3] = [Self::Windows, Self::LinuxArm64, Self::MacOs];

    /// Name on the command line.
    fn word(self) -> &'static str {
        match self {
            Self::Windows => "windows",
            Self::LinuxArm64 => "linux-arm64",
            Self::MacOs => "macos",
        }
    }

    /// Name of the target in Rust, and of its folder within the target folder.
    pub(crate) fn triple(self) -> &'static str {
        match self {
            Self::Windows => "x86_64-pc-windows-gnu",
            Self::LinuxArm64 => "aarch64-unknown-linux-gnu",
            Self::MacOs => "aarch64-apple-darwin",
        }
    }

    /// Installs missing tools, and returns a cargo that compiles for this target. Programs for
    /// ARM64 Linux are static.
    pub(crate) fn cargo(self) -> Result<Cmd, Failure> {
        self.subcommand("")
    }

    /// Installs the standard library. Returns `false` if it is not rustup's, but was built here.
    pub(crate) fn has_official_library(self) -> Result<bool, Failure> {
        Ok(sysroot::ensure(self)?.is_none())
    }

    /// Like [`cargo`](Self::cargo), but puts the subcommand `name` before the options, because
    /// clippy sees only the options that follow its name.
    fn subcommand(self, name: &str) -> Result<Cmd, Failure> {
        let call = self
            .with_c_compiler(cargo())?
            .env("CARGO_BUILD_TARGET", self.triple());

        // With a target, these flags do not reach build scripts and macros.
        let mut flags = Vec::new();
        if let Some(path) = sysroot::ensure(self)? {
            flags.push(format!("--sysroot={}", path.display()));
        }
        if self == Self::LinuxArm64 {
            flags.push("-Ctarget-feature=+crt-static".to_owned());
            // The static glibc reaches only 4,096 entries of the global offset table, and a
            // position-independent debug build has twice as many.
            flags.push("-Crelocation-model=static".to_owned());
        }

        Ok(call
            .env_quietly("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"))
            .words(name)
            .words(CHEAP_PROFILE))
    }

    /// Installs the C compiler for this target, and configures `call` to use it.
    fn with_c_compiler(self, call: Cmd) -> Result<Cmd, Failure> {
        match self {
            // Rust and the build scripts find this compiler by its name.
            Self::Windows => {
                packages::ensure(packages::MINGW)?;
                Ok(call)
            }
            Self::LinuxArm64 if (OS, ARCH) != ("linux", "aarch64") => {
                packages::ensure(packages::ARM64_COMPILER)?;
                let linker = "CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER";
                Ok(call.env(linker, "aarch64-linux-gnu-gcc"))
            }
            // A check never reads the object files of the dependencies' C code, so the program
            // `true` can stand in for the compiler.
            Self::MacOs if !self.can_link() => Ok(call
                .env("CC_aarch64_apple_darwin", "true")
                .env("AR_aarch64_apple_darwin", "true")
                .env("MACOSX_DEPLOYMENT_TARGET", "11.0")),
            Self::LinuxArm64 | Self::MacOs => Ok(call),
        }
    }

    fn can_link(self) -> bool {
        self != Self::MacOs || OS == "macos"
    }
}
