//! Reads the subject of a session, which is the text that its participants are asked about.
//!
//! The subject is the text on the command line, followed by an optional *document* from a file or
//! standard input. A short subject is included in the request; a long one is uploaded first.

use std::{
    fs::File,
    io::{self, Read},
    time::Duration,
};

use covey_cluster_logic::sessions::StoredSubject;
use covey_os::task::spawn_blocking;
use covey_types::ContentId;
use tar::Header;
use tokio::time::timeout;

use crate::{
    CliError, CliResult, args::SubjectArgs, client::Client, job::files::has_input, out::Out,
};

/// Maximum length of a subject that is included in a request, in bytes. A request is limited to
/// 2 MiB, and JSON escapes can make a text six times as long.
const MAX_INLINE_LEN: usize = 256 << 10;
/// Time after which the command tells the user that it is waiting for standard input.
const INPUT_NOTE_DELAY: Duration = Duration::from_secs(2);

/// Subject that is ready to be put into a request.
#[derive(Debug)]
pub(super) struct Subject {
    /// The subject itself; empty if it was uploaded.
    pub(super) text: String,
    /// Id of the upload, for a subject that is longer than `MAX_INLINE_LEN`.
    pub(super) stored: Option<ContentId>,
    /// `true` if the subject includes a file or standard input, even an empty one.
    pub(super) has_document: bool,
}

/// Builds the subject from `about` and the document, and uploads it if it is too long for a
/// request.
pub(super) async fn read(
    client: &Client,
    out: &Out,
    about: String,
    args: SubjectArgs,
) -> CliResult<Subject> {
    let document = read_document(out, args).await?;
    let has_document = document.is_some();
    let document = document.unwrap_or_default();

    let separator = if document.is_empty() || about.is_empty() {
        ""
    } else {
        "\n\n"
    };
    let text = format!("{about}{separator}{document}");
    if text.len() <= MAX_INLINE_LEN {
        return Ok(Subject { text, stored: None, has_document });
    }

    let upload = client.store_files(move |archive| {
        let mut header = Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(text.len() as u64);
        archive.append_data(&mut header, StoredSubject::FILE, text.as_bytes())
    });
    Ok(Subject { text: String::new(), stored: Some(upload.await?.id), has_document })
}

/// Returns the text of the file or of standard input; `None` without either.
async fn read_document(out: &Out, args: SubjectArgs) -> CliResult<Option<String>> {
    let bytes = if let Some(path) = args.file {
        File::open(&path)
            .and_then(read_bounded)
            .map_err(|error| CliError::Usage(format!("cannot read {}: {error}", path.display())))?
    } else if has_input() && !args.no_input {
        read_standard_input(out)
            .await
            .map_err(|source| CliError::Io { what: "read standard input", source })?
    } else {
        return Ok(None);
    };

    if bytes.len() > StoredSubject::MAX_BYTES {
        let max_mib = StoredSubject::MAX_BYTES >> 20;
        return Err(CliError::Usage(format!(
            "the subject has more than {max_mib} MiB: divide it among several sessions"
        )));
    }

    match String::from_utf8(bytes) {
        Ok(text) => Ok(Some(text)),
        Err(_) => Err(CliError::Usage("the subject must be UTF-8 text".to_owned())),
    }
}

/// Reads standard input, and explains the wait if the input does not end soon.
async fn read_standard_input(out: &Out) -> io::Result<Vec<u8>> {
    let mut task = spawn_blocking(|| read_bounded(io::stdin().lock()));
    let joined = match timeout(INPUT_NOTE_DELAY, &mut task).await {
        Ok(joined) => joined,
        Err(_) => {
            out.note("waiting for the end of standard input; `-n` sends none ...");
            task.await
        }
    };

    joined.map_err(io::Error::other)?
}

/// Reads at most one byte more than a subject may have, so that the caller can detect the excess.
fn read_bounded(source: impl Read) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    source
        .take(StoredSubject::MAX_BYTES as u64 + 1)
        .read_to_end(&mut bytes)?;
    Ok(bytes)
}
