//! Tests of other systems on x86-64 Linux: Windows under Wine, and ARM64 Linux under qemu.

use std::{path::PathBuf, process::Command};

use crate::{
    cross::{PACKAGES, Target},
    jobs::{Job, Load},
    places,
    shell::{Cmd, Failure, cmd},
    wine::Prefix,
};

/// Crates that touch processes and files. Their unit tests run in the emulators.
const TESTED_PACKAGES: &str = "-p covey-os -p covey-runner -p covey-blobs -p covey-database";

/// Unit tests that fail under Wine, each as a part of its name and the reason. Tests of features
/// that only Unix has are not compiled for Windows.
const WINE_EXCEPTIONS: &[(&str, &str)] = &[
    ("later_files_replace_earlier_ones", "every file counts as executable on Windows"),
    ("answers_have_the_requested_form", "Wine has no performance counters, and thus no load"),
    ("service_gets_its_own_ports_secrets", "compares paths of containers, which Windows lacks"),
    ("single_container_gets_the_ports", "compares paths of containers, which Windows lacks"),
    ("database_is_migrated_and_backed_up", "the test replaces a database that is still open"),
];

/// Unit tests that fail under qemu, in the same form.
const QEMU_EXCEPTIONS: &[(&str, &str)] = &[
    ("program_is_looked_up_as_at_a_start", "/bin/sh is a program for x86-64"),
    ("system_executes_programs_and_scripts", "/bin/sh is a program for x86-64"),
];

/// Emulators, and the programs for them.
#[derive(Debug)]
pub(crate) struct Emulators {
    prefix: Prefix,
    /// Folder of Python for Windows.
    python: PathBuf,
}

impl Emulators {
    /// Prepares the emulators, and builds `covey` for both systems.
    pub(crate) fn prepare() -> Result<Self, Failure> {
        let emulators = Self { python: install_python()?, prefix: Prefix::prepare("systems")? };
        for target in [Target::Windows, Target::LinuxArm64] {
            target.cargo()?.words("build --bins").words(PACKAGES).run()?;
        }
        Ok(emulators)
    }

    /// Sets the variables by which a cluster test finds the prefix and the programs.
    pub(crate) fn pass_to(&self, test: &mut Command) {
        let program = |target: Target| places::target().join(target.triple()).join("debug/covey");
        let wine = self.prefix.wine().into_command();
        test.envs(wine.get_envs().filter_map(|(name, value)| Some((name, value?))))
            .env("WINEPATH", format!("Z:{}", self.python.display()).replace('/', "\\"))
            .env("COVEY_WINDOWS", program(Target::Windows).with_extension("exe"))
            .env("COVEY_ARM64", program(Target::LinuxArm64));
    }

    /// Returns the unit tests of the crates that touch the system, in both emulators.
    pub(crate) fn unit_tests(&self) -> Result<[Job; 2], Failure> {
        let windows = self.prefix.apply(Target::Windows.cargo()?);
        let windows = windows.env("CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER", "wine");
        let runner = "CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUNNER";
        let arm64 = Target::LinuxArm64.cargo()?.env(runner, "tests/cluster/systems/arm64.sh");

        Ok([
            Job::new("units_under_wine", all_tests_but(windows, WINE_EXCEPTIONS), Load::Exclusive),
            Job::new("units_under_qemu", all_tests_but(arm64, QEMU_EXCEPTIONS), Load::Exclusive),
        ])
    }
}

fn all_tests_but(cargo: Cmd, exceptions: &[(&str, &str)]) -> Cmd {
    let call = cargo.words("test --lib --no-fail-fast").words(TESTED_PACKAGES);
    let call = call.env("COVEY_SEED_SECONDS", "1").env("COVEY_ROUNDS", "1").arg("--");
    exceptions.iter().fold(call, |call, (test, _reason)| call.arg("--skip").arg(test))
}

/// Returns the folder of Python for Windows, which comes from conda-forge.
fn install_python() -> Result<PathBuf, Failure> {
    let folder = places::target().join("wine/python");
    if folder.join("python.exe").exists() {
        return Ok(folder);
    }
    if !cmd("micromamba").arg("--version").succeeds() {
        return Err(Failure::Missing(format!(
            "the tests need Python for Windows; install `micromamba`, or unpack Python into {}, \
             and then run the same task again",
            folder.display()
        )));
    }
    let install = cmd("micromamba").words("create --yes --quiet --channel conda-forge");
    install.words("--platform win-64 python=3.12 --prefix").arg(&folder).run()?;
    Ok(folder)
}
