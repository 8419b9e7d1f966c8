//! Runs external programs and prints their command lines.
//!
//! Every task builds its commands with `cmd` or `cargo`. A command line is printed as a person
//! would type it, so that a failed step can be repeated by hand. All errors are a `Failure`.

use std::{
    ffi::{OsStr, OsString},
    fmt, io,
    path::{Path, PathBuf},
    process::{Command, Output, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};

use crate::places;

/// Error that ends a task.
#[derive(Debug)]
pub(crate) enum Failure {
    /// Invalid command line; the text describes a valid one.
    Usage(String),
    /// A missing requirement of the machine, with the command or step that installs it.
    Missing(String),
    /// This machine cannot run a stage, for this reason. The check skips the stage.
    Unsupported(String),
    /// A program could not be started.
    Start { program: String, source: io::Error },
    /// A program failed, after printing its own error.
    Program { command: String },
    /// A file could not be read or written.
    File { path: PathBuf, source: io::Error },
    /// Findings of a check, one per line.
    Findings { check: &'static str, lines: Vec<String> },
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Usage(text) | Self::Missing(text) | Self::Unsupported(text) => f.write_str(text),
            Self::Start { program, source } => write!(f, "{program} did not start: {source}"),
            Self::Program { command } => write!(f, "failed: {command}"),
            Self::File { path, source } => write!(f, "{}: {source}", path.display()),
            Self::Findings { check, lines } => write!(f, "{check}:\n{}", lines.join("\n")),
        }
    }
}

/// A program with its arguments; runs in the root of the tree by default.
#[derive(Debug)]
pub(crate) struct Cmd {
    command: Command,
    /// Words of the command line as it is printed.
    printed_words: Vec<String>,
    folder: PathBuf,
}

/// Command for `program`.
pub(crate) fn cmd(program: &str) -> Cmd {
    let root = places::root();
    let mut command = Command::new(resolve(program));
    command.current_dir(&root);
    Cmd { command, printed_words: vec![program.to_owned()], folder: root }
}

/// Returns a command for the cargo that runs this task, without the package variables that cargo
/// has set for the task.
///
/// Build scripts depend on these variables, so leaving them set would make cargo rebuild crates.
pub(crate) fn cargo() -> Cmd {
    let mut cargo = cmd("cargo");
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(is_package_variable) {
            cargo.command.env_remove(name);
        }
    }

    cargo
}

/// Returns `true` for the variables by which cargo describes the package of the program that it
/// runs.
fn is_package_variable(name: &str) -> bool {
    ["CARGO_PKG_", "CARGO_MANIFEST_"]
        .iter()
        .any(|start| name.starts_with(start))
}

/// Resolves the name of a program: Windows finds `npm.cmd` only by its full name.
fn resolve(program: &str) -> OsString {
    match program {
        "cargo" => std::env::var_os("CARGO").unwrap_or_else(|| program.into()),
        "npm" if cfg!(windows) => "npm.cmd".into(),
        _ => program.into(),
    }
}

impl Cmd {
    /// Adds arguments that are separated by spaces.
    pub(crate) fn words(mut self, words: &str) -> Self {
        for word in words.split_whitespace() {
            self = self.arg(word);
        }
        self
    }

    /// Adds one argument verbatim.
    pub(crate) fn arg(mut self, argument: impl AsRef<OsStr>) -> Self {
        self.printed_words
            .push(argument.as_ref().to_string_lossy().into_owned());
        self.command.arg(argument);
        self
    }

    /// Adds arguments verbatim.
    pub(crate) fn args<A: AsRef<OsStr>>(mut self, arguments: &[A]) -> Self {
        for argument in arguments {
            self = self.arg(argument);
        }
        self
    }

    /// Sets an environment variable.
    pub(crate) fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.printed_words
            .insert(0, format!("{name}={}", value.as_ref().to_string_lossy()));
        self.command.env(name, value);
        self
    }

    /// Sets an environment variable that the printed command line omits.
    pub(crate) fn env_quietly(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.command.env(name, value);
        self
    }

    /// Sets the working directory.
    pub(crate) fn folder(mut self, folder: impl AsRef<Path>) -> Self {
        self.folder = places::root().join(folder);
        self.command.current_dir(&self.folder);
        self
    }

    /// Command line as a person would type it.
    pub(crate) fn line(&self) -> String {
        let words: Vec<String> = self.printed_words.iter().map(|word| shell_quote(word)).collect();
        let relative_folder = self.folder.strip_prefix(places::root()).unwrap_or(&self.folder);

        if relative_folder.as_os_str().is_empty() {
            words.join(" ")
        } else {
            format!("(cd {} && {})", relative_folder.display(), words.join(" "))
        }
    }

    /// Prints the command line, then runs the program with this terminal.
    pub(crate) fn run(self) -> Result<(), Failure> {
        print_line(&format!("  $ {}", self.line()));
        self.execute_with_redirect()
    }

    /// Like [`run`](Self::run), but prints the command line to standard error. The program keeps
    /// standard output, even after `redirect_output`.
    pub(crate) fn run_redirected(self) -> Result<(), Failure> {
        print_error(&format!("  $ {}", self.line()));
        self.execute()
    }

    /// Runs the program; after `redirect_output`, its standard output goes to standard error.
    fn execute_with_redirect(mut self) -> Result<(), Failure> {
        if OUTPUT_TO_STDERR.load(Ordering::Relaxed) {
            self.command.stdout(io::stderr());
        }

        self.execute()
    }

    fn execute(mut self) -> Result<(), Failure> {
        let status = self.command.status().map_err(|source| self.start_failure(source))?;
        if status.success() {
            Ok(())
        } else {
            Err(Failure::Program { command: self.line() })
        }
    }

    /// Runs the program silently and returns its standard output.
    pub(crate) fn read(mut self) -> Result<String, Failure> {
        let output = self.output()?;
        if !output.status.success() {
            print_error(&String::from_utf8_lossy(&output.stderr));
            return Err(Failure::Program { command: self.line() });
        }

        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Runs the program and returns its standard output; its errors go to the terminal.
    pub(crate) fn read_messages(mut self) -> Result<String, Failure> {
        print_line(&format!("  $ {}", self.line()));

        self.command.stderr(Stdio::inherit());
        let output = self.output()?;
        if !output.status.success() {
            return Err(Failure::Program { command: self.line() });
        }

        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Returns the process builder, for a caller that starts the process.
    pub(crate) fn into_command(self) -> Command {
        self.command
    }

    /// Runs the program silently. Returns its trimmed standard output; `None` on failure.
    pub(crate) fn try_read(mut self) -> Option<String> {
        let output = self.output().ok()?;
        if !output.status.success() {
            return None;
        }

        Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
    }

    /// Runs the program without input. Returns its status and the captured output.
    fn output(&mut self) -> Result<Output, Failure> {
        self.command
            .stdin(Stdio::null())
            .output()
            .map_err(|source| self.start_failure(source))
    }

    /// Runs the program silently. Returns `true` on success.
    pub(crate) fn succeeds(mut self) -> bool {
        self.output().is_ok_and(|output| output.status.success())
    }

    fn start_failure(&self, source: io::Error) -> Failure {
        Failure::Start { program: self.printed_words.first().cloned().unwrap_or_default(), source }
    }
}

/// Quotes `word` for a POSIX shell, unless it is safe as it is.
fn shell_quote(word: &str) -> String {
    let is_plain = word
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "-_=./:,@+%*".contains(c));
    if is_plain && !word.is_empty() {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}

/// Reads a text file.
pub(crate) fn read(path: &Path) -> Result<String, Failure> {
    std::fs::read_to_string(path).map_err(|source| io_failure(path, source))
}

/// Writes a text file, and creates its folder if necessary.
pub(crate) fn write(path: &Path, text: &str) -> Result<(), Failure> {
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder).map_err(|source| io_failure(folder, source))?;
    }

    std::fs::write(path, text).map_err(|source| io_failure(path, source))
}

/// Adds the path to an I/O error.
pub(crate) fn io_failure(path: &Path, source: io::Error) -> Failure {
    Failure::File { path: path.to_path_buf(), source }
}

/// Prints a line to the terminal.
#[expect(clippy::print_stdout, reason = "an xtask prints to the terminal")]
pub(crate) fn print_line(text: &str) {
    if OUTPUT_TO_STDERR.load(Ordering::Relaxed) {
        print_error(text);
    } else {
        println!("{text}");
    }
}

/// Redirects all later output of tasks and their programs to standard error. Standard output is
/// then reserved for the program of `Cmd::run_redirected`, such as the benchmark.
pub(crate) fn redirect_output() {
    OUTPUT_TO_STDERR.store(true, Ordering::Relaxed);
}

/// Set by `redirect_output`.
static OUTPUT_TO_STDERR: AtomicBool = AtomicBool::new(false);

/// Prints an error to the terminal.
#[expect(clippy::print_stderr, reason = "an xtask prints to the terminal")]
pub(crate) fn print_error(text: &str) {
    eprintln!("{text}");
}
