//! Implements `covey exec`, which runs a command inside an agent, much like `docker exec`.
//!
//! After the node has started the command, three loops run side by side until one of them ends:
//! one prints the output, one sends the input, and one handles signals such as a window resize.

mod terminal;

use std::{
    io::{self, IsTerminal as _, Read as _, Write as _},
    sync::Arc,
    thread,
    time::Duration,
};

use covey_node::control::{CloseExec, InputOutcome, OpenExec, ReadExec, WriteExec};
use covey_os::task::spawn_blocking;
use covey_runner::JobStream;
use covey_types::exec::{ExecInput, ExecOutput, TerminalSize};
use tokio::{sync::mpsc, time::timeout};

use super::{CliError, CliResult, args::ExecArgs, client::Client, out::Out};

/// Exit code for a command that ended without one; `ssh` uses the same code for a lost connection.
const ABORTED_EXIT_CODE: u8 = 255;
/// Exit code that shells report for a program killed by `SIGPIPE`.
const BROKEN_PIPE_EXIT_CODE: u8 = 141;
/// Maximum size of one piece of input in bytes: the capacity of a pipe on Linux.
const READ_SIZE: usize = 64 << 10;
/// Capacity of the queue of input; reading waits while the queue is full.
const INPUT_CAPACITY: usize = 4;
/// Longest pause between requests. The node ends a command whose client falls silent, and we stop
/// asking for output while a pager such as `less` blocks it.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);

/// Exit status of a command, or the reason why it has none.
type CommandEnd = Result<u8, String>;

/// Runs a command in an agent, and returns a nonzero exit status as `CliError::Exit`.
pub(super) async fn run(client: &Client, out: &Out, args: ExecArgs) -> CliResult<()> {
    if out.json {
        return Err(CliError::Usage(
            "`covey exec` prints the command's own output; leave out `--json`".into(),
        ));
    }

    let terminal = choose_terminal(out, &args)?;
    // As with Docker, `-t` without `-i` does not forward standard input.
    let reads_input = !args.input.no_input && (args.input.interactive || !args.tty);

    let ExecArgs { name, service, command, .. } = args;
    let request = OpenExec { name, command: Some(command), service, terminal };
    let (input, queue) = mpsc::channel(INPUT_CAPACITY);
    let signals = terminal::Signals::listen().map_err(terminal_error)?;
    let id = client.request(&request).await?.id;

    let exchange = async {
        // The guard restores the terminal at the end of this block, before any message is printed.
        let _raw_mode = match terminal {
            Some(_) if reads_input => Some(terminal::RawMode::enter().map_err(terminal_error)?),
            _ => None,
        };

        if reads_input {
            spawn_input_reader(input.clone());
        } else if terminal.is_none() {
            // Close the command's input, so that it does not wait for any. The queue is still
            // empty, so this cannot fail.
            let _ = input.try_send(Ok(ExecInput::End));
        }

        let resizes = if terminal.is_some() { Some(&input) } else { None };
        tokio::select! {
            command_end = print_output(client, &id, terminal.is_some()) => command_end,
            error = send_input(client, &id, queue) => Err(error),
            code = signals.wait_for_termination(resizes) => Err(CliError::Exit(code)),
        }
    };

    let result = Box::pin(exchange).await;
    if result.is_err() {
        // The command may still be running, so ask the node to end it. If this request fails too,
        // the node ends the command after its idle timeout.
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

/// Decides whether the command gets a terminal, and returns its size. `None` means plain pipes.
fn choose_terminal(out: &Out, args: &ExecArgs) -> CliResult<Option<TerminalSize>> {
    if !args.tty {
        let wants_pipes = args.no_terminal || args.input.no_input || args.input.interactive;
        return Ok(if wants_pipes { None } else { terminal::size() });
    }

    if !cfg!(unix) {
        out.note("covey: terminals don't work on Windows yet, so the command runs without one");
        return Ok(None);
    }
    // A terminal would alter piped data, and the command would never see the end of its input.
    if args.input.interactive && !io::stdin().is_terminal() {
        let text = "the input is not a terminal; use `-i` instead of `-it`";
        return Err(CliError::Usage(text.to_owned()));
    }

    Ok(Some(terminal::size().unwrap_or(terminal::DEFAULT_SIZE)))
}

/// Reads standard input on a detached thread, because a blocked read would keep the runtime from
/// ending. A read error is passed on, so that partial input does not count as complete.
fn spawn_input_reader(input: mpsc::Sender<io::Result<ExecInput>>) {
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
            // There is nothing to send, so the request only serves as a keep-alive.
            Ok(None) | Err(_) => None,
        };
        let request = WriteExec { id: id.to_owned(), input };

        // Offer the same input again until the command has room for it.
        loop {
            match client.request(&request).await {
                Ok(InputOutcome::Full) => {}
                // `Closed` is not an error: the command takes no more input, but we may still have
                // its output to print.
                Ok(InputOutcome::Accepted | InputOutcome::Closed) => break,
                Err(error) => return error,
            }
        }
    }
}

/// Prints the output of the command until its end.
async fn print_output(client: &Client, id: &str, has_terminal: bool) -> CliResult<CommandEnd> {
    let request = ReadExec { id: id.to_owned() };
    let json = false;
    let out = Arc::new(Out::new(json));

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

/// Prints pieces of output. Returns how the command ended, or `None` if it is still running.
///
/// The `base64` fields are named after their encoding in JSON; here they hold the decoded bytes.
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
