//! Tests of other systems on x86-64 Linux: Windows under Wine, and ARM64 Linux under qemu.
//!
//! The stage `systems` of `cargo xtask test` uses this module to run unit tests in the emulators,
//! and to give cluster tests the programs that were built for those systems.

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
    ("disk_that_is_mounted_during_the_write", "qemu 7.2 reports 0 as the id of every mount"),
    ("return_touches_only_changed_files", "qemu runs in a user namespace with a single user"),
    ("disk_within_a_place_is_an_unprotected", "a user namespace cannot mount ext4"),
    ("replaced_disk_needs_a_grant", "a user namespace cannot mount ext4"),
    ("missing_or_different_disk_is_no_empty", "a user namespace cannot mount ext4"),
    ("power_cut_at_any_step_of_a_return", "a user namespace cannot mount ext4"),
    ("power_cut_at_any_step_of_a_change_of_disk", "a user namespace cannot mount ext4"),
];

/// Emulators, and the programs for them.
#[derive(Debug)]
pub(crate) struct Emulators {
    /// Wine prefix: the folder with the emulated installation of Windows.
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
        let wine = self.prefix.wine().into_command();
        for (name, value) in wine.get_envs() {
            if let Some(value) = value {
                test.env(name, value);
            }
        }

        // Wine shows the root of the file system as the drive `Z:`.
        test.env("WINEPATH", format!("Z:{}", self.python.display()).replace('/', "\\"))
            .env("COVEY_WINDOWS", covey_for(Target::Windows).with_extension("exe"))
            .env("COVEY_ARM64", covey_for(Target::LinuxArm64));
    }

    /// Returns the unit tests of the crates that touch the system, in both emulators.
    pub(crate) fn unit_tests(&self) -> Result<[Job; 2], Failure> {
        let windows = self
            .prefix
            .apply(Target::Windows.cargo()?)
            .env("CARGO_TARGET_X86_64_PC_WINDOWS_GNU_RUNNER", "wine");
        let runner = "CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_RUNNER";
        let arm64 = Target::LinuxArm64
            .cargo()?
            .env(runner, "tests/cluster/systems/arm64.sh");

        Ok([
            Job::new("units_under_wine", all_tests_but(windows, WINE_EXCEPTIONS), Load::Exclusive),
            Job::new("units_under_qemu", all_tests_but(arm64, QEMU_EXCEPTIONS), Load::Exclusive),
        ])
    }
}

/// Returns the path of the debug build of `covey` for `target`, without an extension.
fn covey_for(target: Target) -> PathBuf {
    places::target().join(target.triple()).join("debug/covey")
}

/// Returns the command that runs the unit tests, skipping the `exceptions`.
fn all_tests_but(cargo: Cmd, exceptions: &[(&str, &str)]) -> Cmd {
    let mut call = cargo
        .words("test --lib --no-fail-fast")
        .words(TESTED_PACKAGES)
        .env("COVEY_SEED_SECONDS", "1")
        .env("COVEY_ROUNDS", "1")
        .arg("--");
    for (test, _reason) in exceptions {
        call = call.arg("--skip").arg(test);
    }

    call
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

    cmd("micromamba")
        .words("create --yes --quiet --channel conda-forge")
        .words("--platform win-64 python=3.12 --prefix")
        .arg(&folder)
        .run()?;
    Ok(folder)
}
