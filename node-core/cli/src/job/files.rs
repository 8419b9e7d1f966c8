//! Uploads a job's input to the node: its files, its standard input, and overlong arguments.
//!
//! Each upload is a tar archive. The node stores it and returns a `ContentId`, by which the job's
//! specification refers to it.

use std::{
    ffi::OsString,
    fs::File,
    io::{self, Seek as _},
    path::PathBuf,
    time::Duration,
};

use covey_node::maps::{check_paths, pack};
use covey_os::task::spawn_blocking;
use covey_types::{ContentId, job::JobSpec};
use tar::Header;
use tokio::time::timeout;

use crate::{CliError, CliResult, client::Client, out::Out};

/// Time after which the command prints that it waits for the end of standard input.
const INPUT_NOTE_DELAY: Duration = Duration::from_secs(1);
/// Maximum size in bytes of the command in a job's specification, as JSON. The specification is
/// sent as the parameters of a task, and this leaves half of their size limit for the other fields.
const MAX_COMMAND_LEN: usize = 16 << 10;

/// Uploads files and folders to the node; returns `None` if `paths` is empty.
pub(crate) async fn send(client: &Client, paths: Vec<PathBuf>) -> CliResult<Option<ContentId>> {
    if paths.is_empty() {
        return Ok(None);
    }

    check_paths(&paths)?;
    let upload = client.store_files(move |archive| pack(archive, &paths));
    Ok(Some(upload.await?.id))
}

/// Sends standard input to the node, if it is a pipe or a file with any content.
pub(super) async fn send_input(client: &Client, out: &Out) -> CliResult<Option<ContentId>> {
    if !has_input() {
        return Ok(None);
    }

    let (file, length) = buffer_input(out)
        .await
        .map_err(|source| CliError::Io { what: "read standard input", source })?;
    if length == 0 {
        return Ok(None);
    }

    let upload = client.store_files(move |archive| {
        let mut header = Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(length);
        archive.append_data(&mut header, "stdin", file)
    });
    Ok(Some(upload.await?.id))
}

/// Copies standard input to a temporary file, because the tar header needs the length in advance.
/// Returns the file and its length.
async fn buffer_input(out: &Out) -> io::Result<(File, u64)> {
    let mut read_task = spawn_blocking(|| -> io::Result<(File, u64)> {
        let mut file = tempfile::tempfile()?;
        let length = io::copy(&mut io::stdin().lock(), &mut file)?;
        file.rewind()?;
        Ok((file, length))
    });

    let joined = match timeout(INPUT_NOTE_DELAY, &mut read_task).await {
        Ok(joined) => joined,
        Err(_) => {
            out.note("waiting for the end of standard input; `-n` sends none ...");
            read_task.await
        }
    };

    joined.map_err(io::Error::other)?
}

/// Returns `base_spec` with the command `words`.
///
/// A specification can hold only UTF-8, and only up to `MAX_COMMAND_LEN`. The first word that does
/// not fit, and all words after it, are therefore uploaded to the node as a file.
pub(super) async fn with_command(
    client: &Client,
    words: &[OsString],
    base_spec: JobSpec,
) -> CliResult<JobSpec> {
    let command = inline_words(words);
    if command.is_empty() {
        return Err(CliError::Usage(
            "the program's name is too long, or isn't valid UTF-8".to_owned(),
        ));
    }

    // In the uploaded file, each word ends with a NUL byte.
    let mut rest = Vec::new();
    for word in words.iter().skip(command.len()) {
        rest.extend_from_slice(word.as_encoded_bytes());
        rest.push(b'\0');
    }
    if rest.is_empty() {
        return Ok(JobSpec { command, ..base_spec });
    }

    let upload = client.store_files(move |archive| {
        let mut header = Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(rest.len() as u64);
        archive.append_data(&mut header, JobSpec::ARGUMENTS_FILE, &*rest)
    });
    Ok(JobSpec { command, arguments: Some(upload.await?.id), ..base_spec })
}

/// Returns the leading words of a command that fit into the specification of a job.
fn inline_words(words: &[OsString]) -> Vec<String> {
    let mut command = Vec::new();
    let mut json_len = 0;
    for word in words {
        let Some(word) = word.to_str() else { break };

        // The extra byte is the comma between two words.
        json_len += serde_json::Value::from(word).to_string().len() + 1;
        if json_len > MAX_COMMAND_LEN {
            break;
        }
        command.push(word.to_owned());
    }

    command
}

/// Returns `true` if standard input is a pipe or a file, rather than a terminal or a device.
#[cfg(unix)]
pub(crate) fn has_input() -> bool {
    use std::os::{fd::AsFd as _, unix::fs::FileTypeExt as _};

    let Ok(descriptor) = io::stdin().as_fd().try_clone_to_owned() else {
        return false;
    };
    let Ok(metadata) = File::from(descriptor).metadata() else {
        return false;
    };

    let kind = metadata.file_type();
    kind.is_fifo() || kind.is_file() || kind.is_socket()
}

/// Returns `true` if standard input is not a terminal.
#[cfg(not(unix))]
pub(crate) fn has_input() -> bool {
    !io::IsTerminal::is_terminal(&io::stdin())
}
