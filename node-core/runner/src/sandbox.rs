//! Sandbox of a confined program, which the [guard](crate::process_guard) enters before it executes
//! the program.
//!
//! The node describes the sandbox in the guard's environment variables. The program's own variables
//! are passed there too, but renamed with a prefix, which the guard removes for the program.
//! Otherwise a variable such as `LD_PRELOAD` would run code in the guard before the sandbox exists.

#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
mod linux;

#[cfg(unix)]
pub(crate) use unix::Sandbox;

/// Returns `true` if this system can confine programs: 64-bit Linux 6.12 or later, with Landlock.
#[must_use]
pub fn can_confine() -> bool {
    #[cfg(all(target_os = "linux", target_pointer_width = "64"))]
    return linux::is_supported();
    #[cfg(not(all(target_os = "linux", target_pointer_width = "64")))]
    return false;
}

#[cfg(unix)]
mod unix {
    use std::{
        env,
        ffi::{OsStr, OsString},
        io,
        os::unix::ffi::OsStrExt as _,
        path::PathBuf,
        process::Command,
    };

    /// Prefix of the numbered variables with the paths for reading.
    const READ: &str = "COVEY_SANDBOX_READ_";
    /// Prefix of the numbered variables with the paths for writing.
    const WRITE: &str = "COVEY_SANDBOX_WRITE_";
    /// Prefix that is added to the program's own variables.
    const VARIABLE: &str = "COVEY_SANDBOX_VARIABLE_";

    /// Paths that a confined program may use: absolute, and without symbolic links.
    #[derive(Debug)]
    pub(crate) struct Sandbox {
        pub(crate) read: Vec<PathBuf>,
        /// Paths for reading and writing; never empty.
        pub(crate) write: Vec<PathBuf>,
    }

    impl Sandbox {
        /// Adds the sandbox to the command that starts the guard. All of the program's variables
        /// must already be set on the command, because they are renamed here.
        pub(crate) fn pass_to(&self, guard: &mut Command) {
            let mut variables = Vec::new();
            for (name, value) in guard.get_envs() {
                // A variable without a value has been removed from the command.
                let Some(value) = value else { continue };

                let mut prefixed_name = OsString::from(VARIABLE);
                prefixed_name.push(name);
                variables.push((prefixed_name, value.to_owned()));
            }
            guard.env_clear().envs(variables);

            for (prefix, paths) in [(READ, &self.read), (WRITE, &self.write)] {
                for (index, path) in paths.iter().enumerate() {
                    guard.env(format!("{prefix}{index}"), path);
                }
            }
        }

        /// Confines this process if the node has passed a sandbox, and gives `program` its
        /// variables. After an error the program must not be executed.
        pub(crate) fn enter_if_passed(program: &mut Command) -> io::Result<()> {
            let sandbox = Self { read: paths_with_prefix(READ), write: paths_with_prefix(WRITE) };
            // Every sandbox has paths for writing, so without them none was passed.
            if sandbox.write.is_empty() {
                return Ok(());
            }

            program.env_clear().envs(variables_with_prefix(VARIABLE));
            #[cfg(all(target_os = "linux", target_pointer_width = "64"))]
            return super::linux::enter(&sandbox);
            #[cfg(not(all(target_os = "linux", target_pointer_width = "64")))]
            return Err(io::ErrorKind::Unsupported.into());
        }
    }

    /// Returns the paths in the variables of this process that begin with `prefix`.
    fn paths_with_prefix(prefix: &str) -> Vec<PathBuf> {
        variables_with_prefix(prefix)
            .into_iter()
            .map(|(_, path)| path.into())
            .collect()
    }

    /// Returns the variables of this process that begin with `prefix`, without the prefix.
    fn variables_with_prefix(prefix: &str) -> Vec<(OsString, OsString)> {
        let mut variables = Vec::new();
        for (name, value) in env::vars_os() {
            if let Some(rest) = name.as_bytes().strip_prefix(prefix.as_bytes()) {
                variables.push((OsStr::from_bytes(rest).to_owned(), value));
            }
        }
        variables
    }
}
