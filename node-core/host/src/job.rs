//! Jobs: programs that run once, and their output, which others read while the program runs.

use std::{collections::VecDeque, io, path::PathBuf, sync::Arc};

use covey_types::{agent::Program, secret::SecretName};
use tokio::{
    fs::File,
    io::{
        AsyncRead, AsyncReadExt as _, AsyncSeekExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
    },
    sync::{Mutex, watch},
};

/// Program of a job.
#[derive(Clone, Debug)]
pub struct JobProgram {
    /// Program with its working folder, which must exist.
    pub program: Program,
    /// Secrets that the program gets as environment variables; the output masks them.
    pub secrets: Vec<SecretName>,
    /// File with the standard input; `None`: empty.
    pub stdin: Option<PathBuf>,
    /// Arguments after those of `program`, each of which ends with a null byte.
    pub arguments: Vec<u8>,
}

/// Reason why a job has no exit code.
#[derive(Debug, thiserror::Error)]
pub enum JobError {
    /// The program cannot run on this node; the text states the cause and the remedy.
    #[error("{0}")]
    CannotRun(String),
    /// No folder of the search path has the program.
    #[error("{0}; install it there, or send it along (`--send`)")]
    Missing(MissingProgram),
    /// The system did not start the program, or did not store its output.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Error: no folder of the search path has a program. The remedy differs between agents and jobs.
#[derive(Debug, thiserror::Error)]
#[error("there is no {command} in {}", search_path.join(", "))]
pub struct MissingProgram {
    pub(crate) command: String,
    pub(crate) search_path: Vec<String>,
}

/// Output stream of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobStream {
    Stdout,
    Stderr,
}

/// Piece of the output of a job.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutputFrame {
    pub stream: JobStream,
    pub bytes: Vec<u8>,
}

/// Output of a job in the order of its writes, in a file; cheap to clone.
///
/// The file consists of frames: the number of the stream, the length in four bytes, big-endian, and
/// the bytes. Readers get an empty frame of the number 0 after the last.
#[derive(Clone, Debug)]
pub struct JobSpool(Arc<SpoolInner>);

#[derive(Debug)]
struct SpoolInner {
    path: PathBuf,
    /// Created with the first output: many jobs have none.
    file: Mutex<Option<File>>,
    /// Frames at the end of the output: the position of each in the file, and the bytes of output before.
    last: Mutex<VecDeque<(u64, u64)>>,
    size: watch::Sender<SpoolSize>,
}

#[derive(Clone, Copy, Debug, Default)]
struct SpoolSize {
    /// Length of the file.
    length: u64,
    /// Bytes of output.
    output: u64,
    is_complete: bool,
    /// `true` once no output follows.
    is_closed: bool,
}

/// Last frame of an output.
const END: &[u8] = &[0; 5];

impl JobStream {
    /// Returns the name of the stream.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Stdout => "stdout",
            Self::Stderr => "stderr",
        }
    }
}

impl OutputFrame {
    /// Length of the number and the length before the bytes.
    pub const HEAD_LEN: u64 = 5;
    /// Maximum length in bytes; a job writes much shorter ones.
    const MAX_LEN: usize = 1 << 20;

    /// Reads the next piece of an output; `None` at the end of the output.
    ///
    /// # Errors
    ///
    /// I/O errors, and `UnexpectedEof` if the source was lost.
    pub async fn read(from: &mut (impl AsyncRead + Unpin + Send)) -> io::Result<Option<Self>> {
        let number = from.read_u8().await?;
        let length = from.read_u32().await?;
        let stream = match number {
            0 => return Ok(None),
            1 => JobStream::Stdout,
            _ => JobStream::Stderr,
        };
        let length = usize::try_from(length).unwrap_or(usize::MAX);
        if length > Self::MAX_LEN {
            return Err(io::ErrorKind::InvalidData.into());
        }
        let mut bytes = vec![0; length];
        from.read_exact(&mut bytes).await?;
        Ok(Some(Self { stream, bytes }))
    }
}

impl JobSpool {
    /// Maximum length in bytes. A disk has room for this much output from a job on every CPU.
    const MAX_LEN: u64 = 1 << 30;
    /// Length of the tail of an output in bytes, enough for a few screens.
    pub const END_LEN: u64 = 64 << 10;

    /// Creates an empty output; `path` is the file for it.
    #[must_use]
    pub fn new(path: PathBuf) -> Self {
        let (file, last, size) = Default::default();
        Self(Arc::new(SpoolInner { path, file, last, size }))
    }

    /// Appends output of the program.
    ///
    /// # Errors
    ///
    /// I/O errors; `FileTooLarge` for more than 1 GiB.
    pub async fn append(&self, stream: JobStream, bytes: &[u8]) -> io::Result<()> {
        let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;
        let mut file = self.0.file.lock().await;
        if self.0.size.borrow().length > Self::MAX_LEN {
            let text =
                "more than 1 GiB of output: write to a file, and fetch that file (`--fetch`)";
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
        }
        let open = match &mut *file {
            Some(open) => open,
            none => none.insert(File::create(&self.0.path).await?),
        };
        let number = match stream {
            JobStream::Stdout => 1,
            JobStream::Stderr => 2,
        };
        open.write_all(&[&[number][..], &length.to_be_bytes()[..], bytes].concat()).await?;
        open.flush().await?;
        let before = *self.0.size.borrow();
        let mut last = self.0.last.lock().await;
        last.push_back((before.length, before.output));
        let output = before.output + u64::from(length);
        while last.get(1).is_some_and(|(_, before)| output - before > Self::END_LEN) {
            last.pop_front();
        }
        self.0.size.send_modify(|size| {
            size.length += OutputFrame::HEAD_LEN + u64::from(length);
            size.output += u64::from(length);
        });
        Ok(())
    }

    /// Marks the output as complete, for readers that follow the job.
    pub fn complete(&self) {
        self.0.size.send_modify(|size| size.is_complete = true);
    }

    /// Ends the wait of readers for an output that was not completed.
    pub fn close(&self) {
        self.0.size.send_modify(|size| size.is_closed = true);
    }

    /// Returns the size of the output in bytes.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.0.size.borrow().output
    }

    /// Returns the position in the file from which the last [`END_LEN`](Self::END_LEN) bytes follow, and
    /// some before them, unless the output is shorter.
    pub async fn end(&self) -> u64 {
        self.0.last.lock().await.front().map_or(0, |(position, _)| *position)
    }

    /// Copies the output from the position `offset` of the file on, with `follows` until the job
    /// has ended.
    ///
    /// # Errors
    ///
    /// I/O errors, and `UnexpectedEof` if the output was closed before its end.
    pub async fn copy(
        &self,
        mut offset: u64,
        follows: bool,
        to: &mut (impl AsyncWrite + Unpin + Send),
    ) -> io::Result<()> {
        let mut size = self.0.size.subscribe();
        let mut file = None;
        loop {
            let SpoolSize { length, is_complete, is_closed, .. } = *size.borrow_and_update();
            if offset < length {
                let open = match &mut file {
                    Some(open) => open,
                    none => {
                        let mut open = File::open(&self.0.path).await?;
                        open.seek(io::SeekFrom::Start(offset)).await?;
                        none.insert(open)
                    }
                };
                if tokio::io::copy(&mut open.take(length - offset), to).await? < length - offset {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                offset = length;
                to.flush().await?;
            } else if is_complete || !follows {
                to.write_all(END).await?;
                return to.flush().await;
            } else if is_closed {
                return Err(io::ErrorKind::UnexpectedEof.into());
            } else if size.changed().await.is_err() {
                return Ok(());
            }
        }
    }

    /// Writes standard output and standard error to separate places, and returns these.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub async fn separate<W: AsyncWrite + Unpin + Send>(
        &self,
        mut stdout: W,
        mut stderr: W,
    ) -> io::Result<(W, W)> {
        if self.size() > 0 {
            let mut frames = BufReader::new(File::open(&self.0.path).await?).chain(END);
            while let Some(frame) = OutputFrame::read(&mut frames).await? {
                let to = match frame.stream {
                    JobStream::Stdout => &mut stdout,
                    JobStream::Stderr => &mut stderr,
                };
                to.write_all(&frame.bytes).await?;
            }
            stdout.flush().await?;
            stderr.flush().await?;
        }
        Ok((stdout, stderr))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn reader_follows_the_output_to_its_end() {
        let folder = tempfile::tempdir().unwrap();
        let spool = JobSpool::new(folder.path().join("output"));
        let (mut near, mut far) = tokio::io::duplex(64);
        let reader = spool.clone();
        let reading = tokio::spawn(async move { reader.copy(0, true, &mut far).await });
        let frame = |stream, bytes: &[u8]| Some(OutputFrame { stream, bytes: bytes.to_vec() });

        spool.append(JobStream::Stdout, b"one").await.unwrap();
        assert_eq!(OutputFrame::read(&mut near).await.unwrap(), frame(JobStream::Stdout, b"one"));
        spool.append(JobStream::Stderr, b"two").await.unwrap();
        assert_eq!(OutputFrame::read(&mut near).await.unwrap(), frame(JobStream::Stderr, b"two"));
        spool.complete();
        assert_eq!(OutputFrame::read(&mut near).await.unwrap(), None);

        reading.await.unwrap().unwrap();
        let (stdout, stderr) = spool.separate(Vec::new(), Vec::new()).await.unwrap();
        assert_eq!((spool.size(), &stdout[..], &stderr[..]), (6, &b"one"[..], &b"two"[..]));
    }

    #[tokio::test]
    async fn output_tail_begins_at_a_frame_boundary() {
        let folder = tempfile::tempdir().unwrap();
        let spool = JobSpool::new(folder.path().join("output"));
        for _ in 0..10 {
            spool.append(JobStream::Stdout, &[b'a'; 20_000]).await.unwrap();
        }

        let mut end = Vec::new();
        let mut length = 0;
        spool.copy(spool.end().await, false, &mut end).await.unwrap();
        let mut frames = &end[..];
        while let Some(frame) = OutputFrame::read(&mut frames).await.unwrap() {
            length += frame.bytes.len();
        }

        assert_eq!(length, 80_000);
    }

    #[tokio::test]
    async fn reader_does_not_wait_on_a_closed_output() {
        let folder = tempfile::tempdir().unwrap();
        let spool = JobSpool::new(folder.path().join("output"));
        spool.append(JobStream::Stdout, b"one").await.unwrap();
        spool.close();

        let mut read = Vec::new();
        let error = spool.copy(0, true, &mut read).await.unwrap_err();

        assert_eq!(
            (error.kind(), &read[..]),
            (io::ErrorKind::UnexpectedEof, &b"\x01\0\0\0\x03one"[..])
        );
    }
}
