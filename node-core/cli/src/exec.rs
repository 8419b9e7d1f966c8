//! Implements `covey exec`, which runs a command inside an agent, much like `docker exec`.
//!
//! After the node has started the command, three loops run side by side until one of them ends:
//! one prints the output, one sends the input, and one follows the signals of the terminal.

mod terminal;

use std::{
    io::{self, Read as _, Write as _},
    sync::Arc,
    thread,
    time::Duration,
};

use covey_node::control::{CloseExec, InputOutcome, OpenExec, ReadExec, WriteExec};
use covey_runner::JobStream;
use covey_types::exec::{ExecInput, ExecOutput};
use tokio::{sync::mpsc, task::spawn_blocking, time::timeout};

use super::{CliError, CliResult, args::ExecArgs, client::Client, out::Out};

/// Exit code for a command that ended without one; `ssh` uses the same code for a lost connection.
const ABORTED_EXIT_CODE: u8 = 255;
/// Exit code that shells report for a program killed by `SIGPIPE`.
const BROKEN_PIPE_EXIT_CODE: u8 = 141;
/// Maximum size of one piece of input in bytes: the capacity of a pipe on Linux.
const READ_SIZE: usize = 64 << 10;
/// Capacity of the queue of input; reading waits while the queue is full.
const INPUT_CAPACITY: usize = 4;
/// Interval of the requests that keep the command running while a pager holds back its output.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);

/// Exit status of a command, or the reason why it has none.
type CommandEnd = Result<u8, String>;

/// Runs a command in an agent, and returns a nonzero exit status as `CliError::Exit`.
pub(super) async fn run(client: &Client, out: &Out, args: ExecArgs) -> CliResult<()> {
    let ExecArgs { name, service, no_terminal, no_input, command } = args;
    if out.json {
        return Err(CliError::Usage("`--json` does not apply to the output of a command".into()));
    }

    let terminal = if no_terminal || no_input { None } else { terminal::size() };
    let request = OpenExec { name, command: Some(command), service, terminal };
    let (input, queue) = mpsc::channel(INPUT_CAPACITY);
    let signals = terminal::Signals::listen().map_err(terminal_error)?;
    let id = client.request(&request).await?.id;

    let exchange = async {
        // The guard restores the terminal at the end of this block, before any message is printed.
        let _raw_mode = match terminal {
            Some(_) => Some(terminal::RawMode::enter().map_err(terminal_error)?),
            None => None,
        };

        if no_input {
            // The queue is still empty, so this cannot fail.
            let _ = input.try_send(Ok(ExecInput::End));
        } else {
            read_input(input.clone());
        }

        let resizes = if terminal.is_some() { Some(&input) } else { None };
        tokio::select! {
                    last_output = print_output(client, &id, terminal.is_some()) => last_output,
                    error = send_input(client, &id, queue) => Err(error),
        code = signals.follow(resizes) => Err(CliError::Exit(code)),
                }
    };

    let result = Box::pin(exchange).await;
    if result.is_err() {
        // If this fails too, the node ends the command after its idle timeout.
        let _ = client.request(&CloseExec { id }).await;
    }

    match result? {
        Ok(0) => Ok(()),
        Ok(status) => Err(CliError::Exit(status)),
        Err(reason) => {
            out.note(&format!("covey: the command was ended: {reason}"));
            Err(CliError::Exit(ABORTED_EXIT_CODE))
        }
    }
}

/// Reads standard input on a detached thread, because a blocked read would keep the runtime from
/// ending. A read error is passed on, so that partial input does not count as complete.
fn read_input(input: mpsc::Sender<io::Result<ExecInput>>) {
    thread::spawn(move || {
        let mut buffer = vec![0; READ_SIZE];
        loop {
            let piece = match io::stdin().read(&mut buffer) {
                Ok(0) => Ok(ExecInput::End),
                Ok(length) => {
                    Ok(ExecInput::Stdin { base64: buffer.get(..length).unwrap_or_default().into() })
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => Err(error),
            };

            let is_last = !matches!(piece, Ok(ExecInput::Stdin { .. }));
            if input.blocking_send(piece).is_err() || is_last {
                return;
            }
        }
    });
}

/// Sends the queued input, and keeps the command running. Returns only after an error.
async fn send_input(
    client: &Client,
    id: &str,
    mut queue: mpsc::Receiver<io::Result<ExecInput>>,
) -> CliError {
    loop {
        let input = match timeout(KEEP_ALIVE_INTERVAL, queue.recv()).await {
            Ok(Some(Ok(input))) => Some(input),
            Ok(Some(Err(source))) => return CliError::Io { what: "read the input", source },
            // A request without input only keeps the command running.
            Ok(None) | Err(_) => None,
        };
        let request = WriteExec { id: id.to_owned(), input };

        // Offer the same input again until the command has room for it.
        loop {
            match client.request(&request).await {
                Ok(InputOutcome::Full) => {}
                // Input for an ended command is discarded, while its output may still be unread.
                Ok(InputOutcome::Accepted | InputOutcome::Closed) => break,
                Err(error) => return error,
            }
        }
    }
}

/// Prints the output of the command until its end.
async fn print_output(client: &Client, id: &str, has_terminal: bool) -> CliResult<CommandEnd> {
    let request = ReadExec { id: id.to_owned() };
    let out = Arc::new(Out::new(false));

    loop {
        let pieces = client.request(&request).await?;

        // Printing needs its own thread, because a pager may block the output for hours.
        let out = Arc::clone(&out);
        let printed = spawn_blocking(move || print(&out, pieces, has_terminal))
            .await
            .map_err(|error| CliError::Failed(error.to_string()))?;
        if let Some(end) = printed? {
            return Ok(end);
        }
    }
}

/// Prints pieces of output, and returns the end of the command if they contain it.
fn print(out: &Out, pieces: Vec<ExecOutput>, has_terminal: bool) -> CliResult<Option<CommandEnd>> {
    for piece in pieces {
        let is_written = match piece {
            ExecOutput::Exit { status } => return Ok(Some(Ok(status))),
            ExecOutput::Aborted { reason } => return Ok(Some(Err(reason))),
            // Interactive programs need their control sequences.
            ExecOutput::Stdout { base64 } if has_terminal => {
                let mut stdout = io::stdout().lock();
                stdout.write_all(&base64).and_then(|()| stdout.flush()).is_ok()
            }
            ExecOutput::Stdout { base64 } => {
                out.job_output(JobStream::Stdout, &base64);
                !out.closed()
            }
            ExecOutput::Stderr { base64 } => {
                out.job_output(JobStream::Stderr, &base64);
                !out.closed()
            }
        };

        if !is_written {
            return Err(CliError::Exit(BROKEN_PIPE_EXIT_CODE));
        }
    }

    Ok(None)
}

fn terminal_error(source: io::Error) -> CliError {
    CliError::Io { what: "set up the terminal", source }
}
