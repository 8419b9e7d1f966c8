//! Uploads the files, the standard input and long commands of jobs to the node's content store, as
//! tar archives.

use std::{
    ffi::OsString,
    fs::File,
    io::{self, Seek as _},
    path::PathBuf,
    time::Duration,
};

use covey_node::work::maps::{check_paths, pack};
use covey_types::{ContentId, job::JobSpec};
use tar::Header;
use tokio::{task::spawn_blocking, time::timeout};

use crate::{CliError, CliResult, client::Client, out::Out};

/// Time after which the command prints that it waits for the end of standard input.
const INPUT_NOTE_DELAY: Duration = Duration::from_secs(1);
/// Maximum size in bytes of the command in a specification, as JSON. This is half the limit for the
/// parameters of a task.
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
    let mut read_task = spawn_blocking(|| {
        // Buffer the input in a file, because the tar header needs its length in advance.
        let mut file = tempfile::tempfile()?;
        let length = io::copy(&mut io::stdin().lock(), &mut file)?;
        file.rewind()?;
        Ok((file, length))
    });
    let result = match timeout(INPUT_NOTE_DELAY, &mut read_task).await {
        Ok(result) => result,
        Err(_) => {
            out.note("waiting for the end of standard input; `-n` sends none ...");
            read_task.await
        }
    };
    let read_error = |source| CliError::Io { what: "read standard input", source };
    let (file, length): (File, u64) =
        result.map_err(io::Error::other).flatten().map_err(read_error)?;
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

/// Returns `base_spec` with the command `words`.
///
/// The first word that exceeds `MAX_COMMAND_LEN` or is not UTF-8, and all words after it, are
/// uploaded to the node as a file instead.
pub(super) async fn with_command(
    client: &Client,
    words: &[OsString],
    base_spec: JobSpec,
) -> CliResult<JobSpec> {
    let mut size = 0;
    let inline_words = words.iter().map_while(|word| {
        let word = word.to_str()?;
        size += serde_json::Value::from(word).to_string().len() + 1;
        (size <= MAX_COMMAND_LEN).then(|| word.to_owned())
    });
    let command: Vec<String> = inline_words.collect();
    if command.is_empty() {
        return Err(CliError::Usage("the name of the program is too long, or no UTF-8".to_owned()));
    }
    let rest = words.iter().skip(command.len());
    let rest: Vec<u8> = rest.flat_map(|word| [word.as_encoded_bytes(), b"\0"].concat()).collect();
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

/// Returns `true` if standard input is a pipe or a file, and no terminal or device.
#[cfg(unix)]
pub(crate) fn has_input() -> bool {
    use std::os::{fd::AsFd as _, unix::fs::FileTypeExt as _};

    let input = io::stdin().as_fd().try_clone_to_owned().map(File::from);
    let kind = input.and_then(|input| Ok(input.metadata()?.file_type()));
    kind.is_ok_and(|kind| kind.is_fifo() || kind.is_file() || kind.is_socket())
}

/// Returns `true` if standard input is not a terminal.
#[cfg(not(unix))]
pub(crate) fn has_input() -> bool {
    !io::IsTerminal::is_terminal(&io::stdin())
}
