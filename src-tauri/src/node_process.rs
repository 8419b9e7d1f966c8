//! Runs the node as a child process: the program `covey`, which every package puts beside the app.
//!
//! A package thus holds the code of the node once, and the command line loads no library of the
//! window. A hang of the window cannot stall the node, and after a crash of the app the node leaves
//! its cluster gracefully.

use std::{
    env::{self, consts::EXE_SUFFIX},
    io::{self, BufRead as _, BufReader},
    path::PathBuf,
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    sync::{Mutex, PoisonError},
    thread::{self, JoinHandle},
};

use covey_api::pipe::{self, End, FailureKind, Report, StartFailure};
use covey_os::profile::{self, DEFAULT_PROFILE};
#[cfg(unix)]
use covey_os::task::TaskSet;

use crate::client::Client;

/// The app's handle to its node.
#[derive(Debug)]
pub(crate) struct Core {
    title: String,
    /// Data folder of the node.
    folder: PathBuf,
    /// Address of the panel for a browser.
    panel: String,
    port: u16,
    client: Client,
    /// Thread that reads the reports until the process has ended; `None` once it has been joined.
    reader: Mutex<Option<JoinHandle<()>>>,
}

impl Core {
    /// Starts the node of `profile` and waits until the node runs. Calls `on_end` when the node has
    /// stopped.
    pub(crate) fn start(
        profile: &str,
        on_end: impl FnOnce(End) + Send + 'static,
    ) -> Result<Self, StartFailure> {
        let folder = profile::data_dir(profile)
            .map_err(|error| StartFailure::new(FailureKind::Settings, &error))?;

        let failed = |error: io::Error| StartFailure::new(FailureKind::Other, &error);
        let (child, input, output) = spawn(profile).map_err(failed)?;
        let mut reports = read_reports(output);
        let first_report = reports.next();
        let Some(Report::Started { endpoint, port }) = first_report else {
            drop(input);
            let detail = wait_for_exit(child);
            return Err(match first_report {
                Some(Report::Failed(failure)) => failure,
                _ => StartFailure { kind: FailureKind::Other, detail },
            });
        };

        let client = Client::new(input).map_err(failed)?;
        let receiver = client.clone();
        let read = move || {
            let end = receiver.receive(reports);
            let detail = wait_for_exit(child);
            on_end(end.unwrap_or(End::Fault(detail)));
        };
        let reader = Mutex::new(Some(thread::Builder::new().spawn(read).map_err(failed)?));

        let title = match profile {
            DEFAULT_PROFILE => "Covey".to_owned(),
            profile_name => format!("Covey: {profile_name}"),
        };
        Ok(Self { title, folder, panel: endpoint.printable_panel(), port, client, reader })
    }

    /// Deletes the identity of the stopped node, so that the next start creates a new one.
    pub(crate) fn discard_identity(&self) -> io::Result<()> {
        self.wait();
        profile::discard_identity(&self.folder)
    }

    /// Returns the client of the node's control interface.
    pub(crate) fn client(&self) -> &Client {
        &self.client
    }

    /// Address of the panel for a browser on this machine; with the access token if standard output
    /// is a terminal.
    pub(crate) fn panel(&self) -> &str {
        &self.panel
    }

    /// Port of the panel, which also serves the addresses of the agents.
    pub(crate) fn port(&self) -> u16 {
        self.port
    }

    /// Title of the window.
    pub(crate) fn title(&self) -> &str {
        &self.title
    }

    /// Stops the node: the node leaves gracefully and stops its agents. Blocks until its process
    /// has ended; a second call waits for the first.
    pub(crate) fn stop(&self) {
        self.client.close();
        self.wait();
    }

    /// Asks the node to stop at SIGINT, SIGTERM or SIGHUP, and calls `on_signal`. The returned tasks
    /// must live as long as the app.
    ///
    /// The app has to outlive its node, because a service manager kills what an app leaves behind.
    #[cfg(unix)]
    pub(crate) fn stop_at_signals(&self, on_signal: impl Fn() + Clone + Send + 'static) -> TaskSet {
        use tokio::signal::unix::{SignalKind, signal};

        let runtime = tauri::async_runtime::handle();
        let _context = runtime.inner().enter();
        let kinds = [SignalKind::interrupt(), SignalKind::terminate(), SignalKind::hangup()];
        let tasks = TaskSet::default();

        // A signal without a listener ends the app at once, and the node stops after it.
        for mut listener in kinds.into_iter().flat_map(signal) {
            let (client, on_signal) = (self.client.clone(), on_signal.clone());
            tasks.spawn(async move {
                listener.recv().await;
                client.close();
                on_signal();
            });
        }

        tasks
    }

    /// Blocks until the process of the node has ended.
    pub(crate) fn wait(&self) {
        // The lock is held during the join, so that a second caller waits as well.
        let mut reader = self.reader.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(reader) = reader.take()
            && reader.join().is_err()
        {
            tracing::error!("thread that reads from the node panicked");
        }
    }
}

/// Opens the panel of the node that runs `profile` without the app.
pub(crate) fn open_in_browser(profile: &str) {
    let option = format!("--profile={profile}");
    let started =
        program().and_then(|program| Command::new(program).args([&option, "open"]).spawn());
    if let Err(error) = started {
        tracing::warn!(%error, "no browser could be opened");
    }
}

fn program() -> io::Result<PathBuf> {
    Ok(env::current_exe()?.with_file_name(format!("covey{EXE_SUFFIX}")))
}

/// Starts the process of the node. It logs to the standard error of the app.
fn spawn(profile: &str) -> io::Result<(Child, ChildStdin, ChildStdout)> {
    let program = program()?;
    let mut command = Command::new(&program);
    command.args([pipe::COMMAND, "--", profile]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(
        &mut command,
        covey_os::desktop::CREATE_NO_WINDOW,
    );

    let mut child = command.spawn().map_err(|error| {
        io::Error::other(format!("cannot run {}: {error}; install Covey again", program.display()))
    })?;
    let pipes = child.stdin.take().zip(child.stdout.take());
    let (input, output) = pipes.ok_or(io::ErrorKind::BrokenPipe)?;
    Ok((child, input, output))
}

/// Returns the reports in the output of the node, without any other lines.
fn read_reports(output: ChildStdout) -> impl Iterator<Item = Report> {
    BufReader::new(output)
        .split(b'\n')
        .map_while(Result::ok)
        .filter_map(|line| serde_json::from_slice(&line).ok())
}

/// Waits for the end of the process, and describes it.
fn wait_for_exit(mut child: Child) -> String {
    match child.wait() {
        Ok(status) => format!("the program covey has ended ({status})"),
        Err(error) => format!("the program covey has ended ({error})"),
    }
}
