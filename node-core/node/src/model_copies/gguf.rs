//! GGUF files: their names, and their download in verified blocks.
//!
//! GGUF is the file format of llama.cpp. The receiver writes each file as a *draft* in a separate
//! folder, and checks every block against the source's hash. An interrupted download continues with
//! the blocks that are missing or differ.

use std::{
    io::{self, SeekFrom},
    path::{Path, PathBuf},
};

use covey_os::{folder, volume};
use tokio::{
    fs::{self, File},
    io::{AsyncReadExt as _, AsyncSeekExt as _, AsyncWriteExt as _},
    task::spawn_blocking,
};

use super::{
    message::{CopyError, FileRange, GgufFile},
    reader::SourceReader,
};

/// Size of a block in bytes. An interruption loses at most one block. A block takes 130 ms on a
/// gigabit link, which is far more than its two round trips.
pub(super) const BLOCK_LEN: u64 = 16 << 20;
/// Size of one disk read in bytes, large enough to amortize the switch to a blocking thread.
pub(super) const BUFFER_LEN: usize = 256 << 10;
/// Disk space that a copy must leave free, because the node's own data is on the same disk.
const RESERVE_BYTES: u64 = 1 << 30;
/// Maximum number of parts of a split model. The largest published models have about 60.
const MAX_PARTS: usize = 128;
/// Maximum length of a file name in bytes, as on common file systems.
const MAX_NAME_LEN: usize = 255;

/// Download of the files of one model.
pub(super) struct GgufDownload<'a> {
    pub(super) reader: SourceReader,
    /// Folder of complete files.
    pub(super) folder: &'a Path,
    /// Folder of this model's incomplete files, on the same disk.
    pub(super) drafts: &'a Path,
    /// Bytes from the start of the model that an earlier attempt has verified.
    pub(super) verified: u64,
    /// Callback that gets the number of bytes verified so far.
    pub(super) progress: &'a (dyn Fn(u64) + Sync),
}

impl GgufDownload<'_> {
    /// Downloads the missing blocks of `files`, and moves the files into the folder.
    pub(super) async fn run(mut self, files: &[GgufFile]) -> Result<(), CopyError> {
        fs::create_dir_all(self.drafts).await.map_err(disk_error)?;
        check_room(self.folder, self.drafts, files).await?;

        // Position of the current file within the whole model, in bytes.
        let mut start = 0_u64;
        let mut new_files = Vec::new();
        for file in files {
            if fs::try_exists(self.folder.join(&file.name))
                .await
                .map_err(disk_error)?
            {
                // Comparing the finished file reports progress. If that file were deleted later,
                // the next attempt would apply this progress to a leftover draft that nobody
                // verified. So we delete the draft. Usually there is none, and the error is
                // ignored.
                let _ = fs::remove_file(self.drafts.join(&file.name)).await;
                self.verify_existing(file, start).await?;
            } else {
                self.fill_draft(file, start).await?;
                new_files.push(&file.name);
            }
            start = start.saturating_add(file.size);
        }

        // The files get their real names only now that all are verified. If another file has taken
        // a name during the download, it is not overwritten (invariants K1, K2 in `model_copies`).
        for name in new_files {
            let path = self.folder.join(name);
            if fs::try_exists(&path).await.map_err(disk_error)? {
                return Err(name_taken(name));
            }
            fs::rename(self.drafts.join(name), path).await.map_err(disk_error)?;
        }

        // Syncing the folder makes the new names durable.
        let path = self.folder.to_owned();
        let synced = spawn_blocking(move || folder::sync(&path)).await;
        synced.map_err(io::Error::other).flatten().map_err(disk_error)
    }

    /// Checks that a file in the folder equals the source's file. `start` is the position of the
    /// file in the model.
    async fn verify_existing(&mut self, file: &GgufFile, start: u64) -> Result<(), CopyError> {
        let mut local = File::open(self.folder.join(&file.name)).await.map_err(disk_error)?;
        if local.metadata().await.map_err(disk_error)?.len() != file.size {
            return Err(name_taken(&file.name));
        }

        for block in blocks(file) {
            let hash = checksum(&mut local, &block).await.map_err(disk_error)?;
            let end = block.offset + block.length;
            if self.reader.checksum(block).await? != hash {
                return Err(name_taken(&file.name));
            }
            (self.progress)(start.saturating_add(end));
        }

        Ok(())
    }

    /// Makes the draft of a file equal to the source's file, and syncs it to the disk.
    async fn fill_draft(&mut self, file: &GgufFile, start: u64) -> Result<(), CopyError> {
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        let mut draft = options.open(self.drafts.join(&file.name)).await.map_err(disk_error)?;
        let draft_len = draft.metadata().await.map_err(disk_error)?.len();
        let verified = self.verified.saturating_sub(start).min(draft_len);

        for block in blocks(file) {
            let end = block.offset + block.length;
            if end <= verified {
                continue;
            }

            let hash = self.reader.checksum(block.clone()).await?;
            let is_intact =
                end <= draft_len && checksum(&mut draft, &block).await.map_err(disk_error)? == hash;
            if !is_intact {
                self.fetch(&mut draft, block, hash).await?;
            }
            (self.progress)(start.saturating_add(end));
        }

        // The draft may be left from a longer version of the file.
        draft.set_len(file.size).await.map_err(disk_error)?;
        draft.sync_all().await.map_err(disk_error)
    }

    /// Downloads one block into the draft, and checks it against `hash`.
    async fn fetch(
        &mut self,
        draft: &mut File,
        block: FileRange,
        hash: [u8; 32],
    ) -> Result<(), CopyError> {
        draft.seek(SeekFrom::Start(block.offset)).await.map_err(disk_error)?;
        self.reader.request(block).await?;

        let mut hasher = Box::new(blake3::Hasher::new());
        while let Some(chunk) = self.reader.chunk().await? {
            hasher.update(&chunk);
            draft.write_all(&chunk).await.map_err(disk_error)?;
        }
        draft.flush().await.map_err(disk_error)?;

        if hasher.finalize() != hash {
            return Err(CopyError::interrupted("the file changes on the sending computer"));
        }
        Ok(())
    }
}

/// Checks that the disk has room for the missing bytes of `files`, besides `RESERVE_BYTES`.
async fn check_room(folder: &Path, drafts: &Path, files: &[GgufFile]) -> Result<(), CopyError> {
    let mut missing = 0_u64;
    for file in files {
        let mut bytes_on_disk = 0;
        for directory in [folder, drafts] {
            if let Ok(metadata) = fs::metadata(directory.join(&file.name)).await {
                bytes_on_disk = metadata.len();
            }
        }
        missing = missing.saturating_add(file.size.saturating_sub(bytes_on_disk));
    }

    // If the free space is unknown, the download is attempted anyway.
    let free = volume::room(folder).map_or(u64::MAX, |(free, _)| free);
    let usable = free.saturating_sub(RESERVE_BYTES);
    if missing <= usable {
        return Ok(());
    }

    let lacking_mib = (missing - usable).div_ceil(1 << 20);
    Err(CopyError::Refused(format!(
        "the receiving computer needs {lacking_mib} MiB more free space"
    )))
}

/// Splits a file into ranges of `BLOCK_LEN` bytes. The last range may be shorter.
fn blocks(file: &GgufFile) -> impl Iterator<Item = FileRange> + Send + use<> {
    let name = file.name.clone();
    let size = file.size;

    (0..size.div_ceil(BLOCK_LEN)).map(move |index| {
        let offset = index * BLOCK_LEN;
        FileRange { name: name.clone(), offset, length: BLOCK_LEN.min(size - offset) }
    })
}

/// Returns the BLAKE3 hash of a range of `file`, or of the part of the range that exists.
pub(super) async fn checksum(file: &mut File, range: &FileRange) -> io::Result<[u8; 32]> {
    file.seek(SeekFrom::Start(range.offset)).await?;
    let mut rest = file.take(range.length);

    let mut hasher = Box::new(blake3::Hasher::new());
    let mut buffer = Vec::with_capacity(BUFFER_LEN);
    while rest.read_buf(&mut buffer).await? > 0 {
        hasher.update(&buffer);
        buffer.clear();
    }

    Ok(hasher.finalize().into())
}

/// Validates the file names that a source has sent. Each must be a plain GGUF file name, so that it
/// cannot escape the folder. They must also be strictly ascending, which rules out duplicates.
pub(super) fn check_names(files: &[GgufFile]) -> Result<(), CopyError> {
    let is_valid = (1..=MAX_PARTS).contains(&files.len())
        && files.iter().all(|file| is_file_name(&file.name))
        && files.is_sorted_by(|a, b| a.name < b.name);
    if is_valid { Ok(()) } else { Err(not_gguf()) }
}

/// Whether `name` is the name of a visible GGUF file, without any part of a path.
fn is_file_name(name: &str) -> bool {
    name.len() <= MAX_NAME_LEN
        && name.to_ascii_lowercase().ends_with(".gguf")
        && !name.starts_with('.')
        && !name.contains(|c: char| c.is_control() || "/\\:".contains(c))
}

/// Returns the names and paths of all files of the model at `path`. The parts of a split model
/// are named like `llama-00001-of-00003.gguf`.
pub(super) fn parts(path: &Path) -> Result<Vec<(String, PathBuf)>, CopyError> {
    let name = match path.file_name().and_then(|name| name.to_str()) {
        Some(name) if is_file_name(name) => name,
        _ => return Err(not_gguf()),
    };

    let names = part_names(name).unwrap_or_else(|| vec![name.to_owned()]);
    if names.len() > MAX_PARTS {
        return Err(CopyError::Refused(format!("the model has more than {MAX_PARTS} parts")));
    }

    Ok(names
        .into_iter()
        .map(|name| (name.clone(), path.with_file_name(name)))
        .collect())
}

/// Returns the names of all parts, if `name` is one part of a split model.
fn part_names(name: &str) -> Option<Vec<String>> {
    let (rest, count_digits) = name.strip_suffix(".gguf")?.rsplit_once("-of-")?;
    let (stem, index_digits) = rest.rsplit_once('-')?;
    if index_digits.len() != 5 || count_digits.len() != 5 {
        return None;
    }

    let index: usize = index_digits.parse().ok()?;
    let count: usize = count_digits.parse().ok()?;
    if !(1..=count).contains(&index) {
        return None;
    }

    Some(
        (1..=count)
            .map(|part| format!("{stem}-{part:05}-of-{count:05}.gguf"))
            .collect(),
    )
}

/// Returns the error for a file that is no model.
pub(super) fn not_gguf() -> CopyError {
    CopyError::refused("the file is not a GGUF model with a name that ends in .gguf")
}

fn name_taken(name: &str) -> CopyError {
    CopyError::Refused(format!("the receiving computer has a different file named {name}"))
}

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error by value")]
fn disk_error(error: io::Error) -> CopyError {
    CopyError::Refused(format!("the receiving computer cannot store the file: {error}"))
}
