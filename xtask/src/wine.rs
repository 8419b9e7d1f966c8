//! Wine, in which Linux runs the programs for Windows.
//!
//! A *prefix* is a folder with one emulated installation of Windows: its drive `C:` and its
//! registry. The tests of other systems and of the installer each keep a prefix of their own.

use std::{
    fs,
    path::{Path, PathBuf},
};

use crate::{
    packages, places,
    shell::{Cmd, Failure, cmd, io_failure},
};

/// Libraries that replace functions which Wine 8 lacks, each with its source in C.
const LIBRARIES: [(&str, &str); 2] = [
    // Rust's standard library takes its random numbers from this function.
    (
        "bcryptprimitives",
        "unsigned char SystemFunction036(void *, unsigned long);
        int ProcessPrng(void *bytes, unsigned long long n) { return SystemFunction036(bytes, n); }",
    ),
    // Wine ends a process that lists the performance counters. These functions report none.
    (
        "pdh",
        "#define NONE(name) unsigned name(void) { return 0xC0000BB8; }
        NONE(PdhAddEnglishCounterW) NONE(PdhCloseQuery) NONE(PdhCollectQueryData)
        NONE(PdhEnumObjectsW) NONE(PdhGetFormattedCounterArrayW) NONE(PdhGetFormattedCounterValue)
        NONE(PdhOpenQueryW) NONE(PdhRemoveCounter)",
    ),
];

/// Values of the registry, as key, name and text: Windows 10, without a display or a debugger.
const SETTINGS: [(&str, &str, &str); 4] = [
    (r"HKCU\Software\Wine", "Version", "win10"),
    (r"HKCU\Software\Wine\Drivers", "Graphics", "null"),
    (r"HKCU\Software\Wine\DllOverrides", "pdh", "native"),
    (r"HKLM\Software\Microsoft\Windows NT\CurrentVersion\AeDebug", "Debugger", "none"),
];

/// Installation of Windows under Wine; its processes are killed on drop.
///
/// The Wine server owns the sockets of a prefix, so all its processes share the network namespace
/// of the first one.
#[derive(Debug)]
pub(crate) struct Prefix(PathBuf);

impl Prefix {
    /// Installs missing packages, and returns the prefix `name` in the target folder, without any
    /// process. The first call creates the prefix, which takes 700 MB.
    pub(crate) fn prepare(name: &str) -> Result<Self, Failure> {
        packages::ensure(&[packages::WINE, packages::MINGW].concat())?;
        let prefix = Self(places::target().join("wine").join(name));

        // The prefix is set up again whenever the libraries or the settings have changed.
        let marker = prefix.path().join("recipe");
        let recipe = format!("{LIBRARIES:?}{SETTINGS:?}");
        let is_up_to_date = fs::read_to_string(&marker).is_ok_and(|text| text == recipe);
        if !is_up_to_date {
            prefix.create()?;
            fs::write(&marker, recipe).map_err(|source| io_failure(&marker, source))?;
        }

        prefix.stop();
        Ok(prefix)
    }

    /// Returns the folder of the prefix, whose `drive_c` is the drive `C:`.
    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    /// Returns the command `wine`, whose first argument is the program for Windows.
    pub(crate) fn wine(&self) -> Cmd {
        self.apply(cmd("wine"))
    }

    /// Adds the variables that select this prefix to a command that starts Wine.
    pub(crate) fn apply(&self, call: Cmd) -> Cmd {
        call.env("WINEPREFIX", self.path())
            .env_quietly("WINEDEBUG", "-all")
            // Wine would download .NET and a browser, and add entries to the menu of the desktop.
            .env_quietly("WINEDLLOVERRIDES", "mscoree,mshtml,winemenubuilder.exe=")
    }

    /// Kills the processes of the prefix, and waits for the end of its server.
    pub(crate) fn stop(&self) {
        for option in ["--kill", "--wait"] {
            // The command fails if no server is running, which is fine.
            self.apply(cmd("wineserver")).arg(option).succeeds();
        }
    }

    /// Initialises the prefix, and installs the settings and the replacement libraries.
    fn create(&self) -> Result<(), Failure> {
        let folder = self.path();
        fs::create_dir_all(folder).map_err(|source| io_failure(folder, source))?;
        self.wine().words("wineboot --init").run()?;

        for (key, name, text) in SETTINGS {
            self.wine()
                .args(&["reg", "add", key, "/f", "/v", name, "/d", text])
                .run()?;
        }

        for (name, code) in LIBRARIES {
            let file = folder.join(format!("{name}.c"));
            fs::write(&file, code).map_err(|source| io_failure(&file, source))?;

            let library = folder.join(format!("drive_c/windows/system32/{name}.dll"));
            cmd("x86_64-w64-mingw32-gcc")
                .words("-shared -o")
                .args(&[library, file])
                .arg("-ladvapi32")
                .run()?;
        }

        Ok(())
    }
}

impl Drop for Prefix {
    fn drop(&mut self) {
        self.stop();
    }
}
