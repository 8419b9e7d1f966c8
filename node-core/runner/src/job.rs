//! Jobs: programs that run once, and their output, which others read while the program runs.
//!
//! The node passes a [`JobProgram`] to [`Host::run_job`](crate::Host::run_job), which appends the
//! program's output to a [`JobSpool`]. The spool is a file, so a reader can begin at any time and
//! follow at its own pace, without slowing down the job.

use std::{collections::VecDeque, io, path::PathBuf, sync::Arc, time::Duration};

use covey_types::{Name, agent::Program, secret::SecretValue};
use tokio::{
    fs::File,
    io::{
        AsyncRead, AsyncReadExt as _, AsyncSeekExt as _, AsyncWrite, AsyncWriteExt as _, BufReader,
    },
    sync::{Mutex, watch},
};

use crate::identity::JobIdentity;

/// Program of a job.
#[derive(Clone, Debug)]
pub struct JobProgram {
    /// Name under which the usage of the job is measured; `None`: not measured.
    pub name: Option<Name>,
    /// Program with its working folder, which must exist.
    pub program: Program,
    pub identity: Arc<JobIdentity>,
    /// Folder that is created for the temporary files of a confined program; the caller deletes it.
    pub scratch: PathBuf,
    /// File with the standard input; `None`: empty.
    pub stdin: Option<PathBuf>,
    /// Arguments after those of `program`, each of which ends with a null byte.
    pub arguments: Vec<u8>,
    /// Memory limit in MiB; `None`: no limit.
    pub memory_mib: Option<u32>,
    /// CPU limit in percent of one CPU; `None`: no limit.
    pub cpu_percent: Option<u32>,
    /// Returns the placeholder that replaces a secret in the stored standard output. Masking the
    /// secret for good would corrupt a dump or an archive, so the reader must be able to turn the
    /// placeholder back into the secret.
    pub seal_secret: fn(&JobIdentity, &SecretValue) -> io::Result<Vec<u8>>,
}

/// Usage of all jobs of one name; `None` for values that cannot be measured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JobMeasure {
    /// CPU time since the previous measurement.
    pub cpu: Option<Duration>,
    /// Resident memory in KiB.
    pub memory_kib: Option<u64>,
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
/// The file consists of frames. Each has the number of the stream in one byte, the length in four
/// big-endian bytes, and the output. Readers get an empty frame with the stream number 0 as the end
/// marker.
#[derive(Clone, Debug)]
pub struct JobSpool(Arc<SpoolInner>);

#[derive(Debug)]
struct SpoolInner {
    path: PathBuf,
    /// Output file. It is created on the first write, because many jobs have no output.
    file: Mutex<Option<File>>,
    /// Starts of the frames that cover the last `END_LEN` bytes of output, oldest first.
    tail_frames: Mutex<VecDeque<FrameStart>>,
    /// Current size. Each change wakes the readers that follow the job.
    size: watch::Sender<SpoolSize>,
}

/// Point in the spool at which a frame begins.
#[derive(Clone, Copy, Debug)]
struct FrameStart {
    /// Position of the frame in the file.
    position: u64,
    /// Bytes of output in all earlier frames.
    output_before: u64,
}

#[derive(Clone, Copy, Debug, Default)]
struct SpoolSize {
    /// Length of the file in bytes, including the heads of the frames.
    length: u64,
    /// Bytes of output, without the heads of the frames.
    output: u64,
    /// `true` once the job has ended, and all of its output is written.
    is_complete: bool,
    /// `true` once no more output follows, even if the output is incomplete.
    is_closed: bool,
}

/// Frame that marks the end of an output.
const END_MARKER: &[u8] = &[0; 5];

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
    /// Length in bytes of the head of a frame: the stream number and the length.
    pub const HEAD_LEN: u64 = 5;
    /// Maximum length of a frame in bytes. Jobs write much shorter frames.
    const MAX_LEN: usize = 1 << 20;

    /// Reads the next piece of an output; `None` at the end of the output.
    ///
    /// # Errors
    ///
    /// I/O errors, and `UnexpectedEof` if the source was lost.
    pub async fn read(reader: &mut (impl AsyncRead + Unpin + Send)) -> io::Result<Option<Self>> {
        let stream_number = reader.read_u8().await?;
        let length = reader.read_u32().await?;
        let stream = match stream_number {
            0 => return Ok(None),
            1 => JobStream::Stdout,
            _ => JobStream::Stderr,
        };

        let length = usize::try_from(length).unwrap_or(usize::MAX);
        if length > Self::MAX_LEN {
            return Err(io::ErrorKind::InvalidData.into());
        }

        let mut bytes = vec![0; length];
        reader.read_exact(&mut bytes).await?;
        Ok(Some(Self { stream, bytes }))
    }
}

impl JobSpool {
    /// Maximum length of the file in bytes. A typical disk can hold this much for one job per CPU.
    const MAX_LEN: u64 = 1 << 30;
    /// Length of the tail of an output in bytes, enough for a few screens.
    pub const END_LEN: u64 = 64 << 10;

    /// Creates an empty output; `path` is the file for it.
    #[must_use]
    pub fn new(path: PathBuf) -> Self {
        Self(Arc::new(SpoolInner {
            path,
            file: Mutex::default(),
            tail_frames: Mutex::default(),
            size: watch::Sender::default(),
        }))
    }

    /// Appends output of the program.
    ///
    /// # Errors
    ///
    /// I/O errors; `FileTooLarge` for more than 1 GiB.
    pub async fn append(&self, stream: JobStream, bytes: &[u8]) -> io::Result<()> {
        let length = u32::try_from(bytes.len()).map_err(io::Error::other)?;

        // The lock is held to the end, so that the size grows in the same order as the file.
        let mut file = self.0.file.lock().await;
        if self.0.size.borrow().length > Self::MAX_LEN {
            let text =
                "more than 1 GiB of output: write to a file, and fetch that file (`--fetch`)";
            return Err(io::Error::new(io::ErrorKind::FileTooLarge, text));
        }

        let open_file = match &mut *file {
            Some(open_file) => open_file,
            empty_slot => empty_slot.insert(File::create(&self.0.path).await?),
        };
        let stream_number = match stream {
            JobStream::Stdout => 1,
            JobStream::Stderr => 2,
        };
        let frame = [[stream_number].as_slice(), length.to_be_bytes().as_slice(), bytes].concat();
        open_file.write_all(&frame).await?;
        open_file.flush().await?;

        // Track where the last `END_LEN` bytes of output begin. The oldest tracked frame is dropped
        // as soon as the frames after it hold more than that.
        let old_size = *self.0.size.borrow();
        let output = old_size.output + u64::from(length);
        let mut tail_frames = self.0.tail_frames.lock().await;
        tail_frames
            .push_back(FrameStart { position: old_size.length, output_before: old_size.output });
        while let Some(second) = tail_frames.get(1)
            && output - second.output_before > Self::END_LEN
        {
            tail_frames.pop_front();
        }

        // Readers learn of the frame only now that it is completely in the file.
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

    /// Closes the output. If it is not complete, readers that follow it fail with `UnexpectedEof`.
    pub fn close(&self) {
        self.0.size.send_modify(|size| size.is_closed = true);
    }

    /// Returns the size of the output in bytes.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.0.size.borrow().output
    }

    /// Returns the position of the frame at which the tail of the output begins. The tail has at
    /// least [`END_LEN`](Self::END_LEN) bytes, unless the whole output is shorter.
    pub async fn end(&self) -> u64 {
        self.0
            .tail_frames
            .lock()
            .await
            .front()
            .map_or(0, |frame| frame.position)
    }

    /// Copies the frames from the file position `offset` to `writer`, followed by the end marker.
    /// If `follow` is set, keeps copying new output until the job has ended.
    ///
    /// # Errors
    ///
    /// I/O errors, and `UnexpectedEof` if the output was closed before its end.
    pub async fn copy(
        &self,
        mut offset: u64,
        follow: bool,
        writer: &mut (impl AsyncWrite + Unpin + Send),
    ) -> io::Result<()> {
        let mut size = self.0.size.subscribe();
        let mut file = None;

        loop {
            let SpoolSize { length, is_complete, is_closed, .. } = *size.borrow_and_update();
            if offset < length {
                let open_file = match &mut file {
                    Some(open_file) => open_file,
                    empty_slot => empty_slot.insert(self.open_at(offset).await?),
                };

                let available = length - offset;
                let copied = tokio::io::copy(&mut open_file.take(available), writer).await?;
                if copied < available {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }

                offset = length;
                writer.flush().await?;
                continue;
            }

            // The reader has caught up, so it either finishes or waits for more output.
            if is_complete || !follow {
                writer.write_all(END_MARKER).await?;
                return writer.flush().await;
            }
            if is_closed {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            if size.changed().await.is_err() {
                return Ok(());
            }
        }
    }

    /// Opens the file for reading from the position `offset`.
    async fn open_at(&self, offset: u64) -> io::Result<File> {
        let mut file = File::open(&self.0.path).await?;
        file.seek(io::SeekFrom::Start(offset)).await?;
        Ok(file)
    }

    /// Writes standard output and standard error to separate writers, and returns the writers.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub async fn separate<W: AsyncWrite + Unpin + Send>(
        &self,
        mut stdout: W,
        mut stderr: W,
    ) -> io::Result<(W, W)> {
        // A job without output has no file.
        if self.size() == 0 {
            return Ok((stdout, stderr));
        }

        let mut frames = BufReader::new(File::open(&self.0.path).await?).chain(END_MARKER);
        while let Some(frame) = OutputFrame::read(&mut frames).await? {
            let writer = match frame.stream {
                JobStream::Stdout => &mut stdout,
                JobStream::Stderr => &mut stderr,
            };
            writer.write_all(&frame.bytes).await?;
        }

        stdout.flush().await?;
        stderr.flush().await?;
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
        let (mut read_end, mut write_end) = tokio::io::duplex(64);
        let reader = spool.clone();
        let copy_task = tokio::spawn(async move { reader.copy(0, true, &mut write_end).await });
        let frame = |stream, bytes: &[u8]| Some(OutputFrame { stream, bytes: bytes.to_vec() });

        spool.append(JobStream::Stdout, b"one").await.unwrap();
        assert_eq!(
            OutputFrame::read(&mut read_end).await.unwrap(),
            frame(JobStream::Stdout, b"one")
        );
        spool.append(JobStream::Stderr, b"two").await.unwrap();
        assert_eq!(
            OutputFrame::read(&mut read_end).await.unwrap(),
            frame(JobStream::Stderr, b"two")
        );
        spool.complete();
        assert_eq!(OutputFrame::read(&mut read_end).await.unwrap(), None);

        copy_task.await.unwrap().unwrap();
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

        let mut tail = Vec::new();
        let mut length = 0;
        spool.copy(spool.end().await, false, &mut tail).await.unwrap();
        let mut frames = &tail[..];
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

        let mut output = Vec::new();
        let error = spool.copy(0, true, &mut output).await.unwrap_err();

        assert_eq!(
            (error.kind(), &output[..]),
            (io::ErrorKind::UnexpectedEof, &b"\x01\0\0\0\x03one"[..])
        );
    }
}
