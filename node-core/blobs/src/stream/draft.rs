//! Writes a stream to a new folder or file.
//!
//! The entries go to a *draft*: a private folder with `incomplete` in its name, beside the target.
//! They get their real name only once all of them are on the disk. If the target is an empty
//! folder, the draft lies inside it, because a mount point cannot be replaced.
//!
//! A failure leaves the draft behind, and the next attempt keeps its large files. An attempt with
//! other content deletes it.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, ErrorKind, Read as _, Seek as _, Write as _},
    path::{Path, PathBuf},
};

use covey_os::mount_table::MountTable;

use super::{StreamEntry, StreamFile, StreamKind};
use crate::{
    OutsideFiles,
    disk::FolderHandle,
    file_proxy::{
        Response,
        draft_step::{CONTENT, DraftStep, RESUMED_FILE_SIZE, draft_prefix, occupied},
    },
    page::Attributes,
    path::{Bytes, PathCheck, TreePath},
};

/// Block of zeros. A file is written in blocks of this size, and such a block becomes a hole.
static ZEROS: [u8; 64 << 10] = [0; 64 << 10];

/// Place and properties of the files of a [`Draft`].
#[derive(Debug)]
pub struct DraftTarget<'a> {
    /// Absolute path that does not exist, or for a folder, that of an empty folder.
    pub path: &'a Path,
    pub is_folder: bool,
    /// Hexadecimal digits that identify the content. Only a draft with the same id is resumed.
    pub id: &'a str,
    /// Space that the files need, in bytes.
    pub size: u64,
    /// Access that sets the owners of the stream, and refuses any link in `path`. With `None`, the
    /// files belong to the user of the node.
    pub owners: Option<&'a OutsideFiles>,
}

/// Folder or file that is being written. All methods block.
#[derive(Debug)]
pub struct Draft<'a> {
    /// Folder that contains the draft.
    outer: DraftFolder<'a>,
    inner: DraftFolder<'a>,
    name: TreePath,
    /// Name of the target in `outer`; `None` if `outer` is the target.
    target: Option<TreePath>,
    check: PathCheck,
    /// Folders get their attributes last, because a mode may forbid further changes.
    folders: Vec<(TreePath, Attributes)>,
    /// Written path of each file with hard links, by its link id.
    linked: BTreeMap<Vec<u8>, TreePath>,
}

/// Open folder, with the access through which it is changed.
#[derive(Debug)]
struct DraftFolder<'a> {
    file: File,
    path: PathBuf,
    access: Option<&'a OutsideFiles>,
}

impl<'a> Draft<'a> {
    /// Creates a draft and the folders above it, or resumes one.
    ///
    /// # Errors
    ///
    /// `AlreadyExists` if the target is in use. Its disk is not mounted, or is too small.
    pub fn begin(target: &DraftTarget<'a>) -> io::Result<Self> {
        let (Some(parent), Some(name)) = (target.path.parent(), target.path.file_name()) else {
            return Err(io::Error::other("the path must end with the name of a folder or file"));
        };
        // Touching the path mounts a disk that is mounted on demand.
        let _ = fs::metadata(target.path.join("."));
        if let Some(point) = MountTable::read().missing_above(target.path) {
            let point = point.display();
            return Err(io::Error::other(format!(
                "the disk at {point} is not mounted; mount it first"
            )));
        }

        let prefix = draft_prefix(target.path);
        let draft = TreePath::default().join(format!("{prefix}{}", target.id).as_ref());
        let name = TreePath::default().join(name);

        let parent = DraftFolder::create(parent, target.owners)?;
        // A draft that cannot be deleted matters only if it is in the way, which is reported below.
        let keep = Some(draft.clone());
        let _ = parent.perform(DraftStep::RemoveDrafts { target: name.clone(), keep });

        let step = DraftStep::OpenEmpty { name: name.clone(), draft: draft.clone() };
        let (outer, target_name) = match parent.perform(step)? {
            (Response::Vanished, _) => (parent, Some(name)),
            (_, Some(file)) if target.is_folder => (parent.child(&name, file), None),
            _ => return Err(occupied()),
        };

        let (_, file) =
            outer.perform(DraftStep::OpenDraft { name: draft.clone(), size: target.size })?;
        Ok(Self {
            inner: outer.child(&draft, file.ok_or(ErrorKind::NotFound)?),
            outer,
            name: draft,
            target: target_name,
            check: PathCheck::default(),
            folders: Vec::new(),
            linked: BTreeMap::new(),
        })
    }

    /// Deletes the drafts for the target at `path`.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn discard(path: &Path, owners: Option<&OutsideFiles>) -> io::Result<()> {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else {
            return Ok(());
        };
        if matches!(parent.try_exists(), Ok(false)) {
            return Ok(());
        }

        let step = DraftStep::RemoveDrafts { target: TreePath::default().join(name), keep: None };
        DraftFolder::create(parent, owners)?.perform(step).map(drop)
    }

    /// Returns `true` if an attempt to fill `folder` has left its draft in it.
    #[must_use]
    pub fn exists_in(folder: &Path) -> bool {
        let prefix = draft_prefix(folder);
        let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
        entries.any(|entry| entry.file_name().to_string_lossy().starts_with(&prefix))
    }

    /// Writes the next entry of the stream. A file never gets the setuid or setgid bit, or
    /// capabilities, because the owner of a backup could gain rights on this computer with them.
    ///
    /// # Errors
    ///
    /// The entry is out of order, or outside of the folder. After an error of a file's reader,
    /// nothing of that file remains, and further entries may follow.
    /// `InvalidFilename` and `Unsupported` mean that this disk cannot store the entry.
    pub fn add(&mut self, entry: StreamEntry) -> io::Result<()> {
        let StreamEntry { path, mut attributes, kind } = entry;
        let path = TreePath::from_path(&Path::new(CONTENT).join(path)).map_err(io::Error::other)?;
        if !path.is_valid() {
            return Err(ErrorKind::InvalidFilename.into());
        }
        let is_folder = matches!(kind, StreamKind::Folder);
        self.check.admit(&path, is_folder).map_err(io::Error::other)?;

        attributes.owner = attributes.owner.filter(|_| self.inner.access.is_some());
        attributes
            .extended
            .retain(|(name, _)| !Attributes::is_privileged(&name.0));

        match kind {
            StreamKind::Folder => {
                self.inner.perform(DraftStep::CreateFolder(path.clone()))?;
                self.folders.push((path, attributes));
                return Ok(());
            }
            StreamKind::Link { target } => {
                let target = Bytes(target.into_os_string().into_encoded_bytes());
                self.inner.perform(DraftStep::CreateLink(path.clone(), target))?;
            }
            StreamKind::File(mut file) => {
                // A disk without hard links gets a copy.
                let link_id = file.link_id.take();
                if let Some(source) = link_id.as_ref().and_then(|id| self.linked.get(id)).cloned() {
                    let step = DraftStep::CreateHardLink { path: path.clone(), source };
                    if self.inner.perform(step).is_ok() {
                        return Ok(());
                    }
                }

                attributes.mode &= !Attributes::SET_ID_BITS;
                self.add_file(&path, file, attributes.modified)?;
                self.linked.extend(link_id.map(|id| (id, path.clone())));
            }
        }

        self.inner
            .perform(DraftStep::SetAttributes(path, attributes))
            .map(drop)
    }

    /// Makes the files durable, and gives them the name of the target.
    ///
    /// # Errors
    ///
    /// I/O errors, also if the target has appeared meanwhile.
    pub fn finish(self) -> io::Result<()> {
        let Self { outer, inner, name, target, folders, .. } = self;

        // An existing folder changes only along with its owner, and so not for a download.
        let top = folders.first().map(|(_, attributes)| attributes.clone());
        let attributes = top.filter(|_| outer.access.is_some());

        for (path, attributes) in folders.into_iter().rev() {
            inner.perform(DraftStep::SetAttributes(path, attributes))?;
        }
        // Windows cannot delete an open folder.
        drop(inner);

        let step = match target {
            Some(target) => DraftStep::Rename { draft: name, target },
            None => DraftStep::MoveUp { draft: name, attributes },
        };
        outer.perform(step).map(drop)
    }

    fn add_file(
        &self,
        path: &TreePath,
        source: StreamFile,
        modified: Option<i64>,
    ) -> io::Result<()> {
        // A large file gets its time only after a sync, so that time proves it to be complete.
        let size = source.size;
        let is_large = size >= RESUMED_FILE_SIZE;
        let complete_at = modified.filter(|_| is_large);
        let step = DraftStep::CreateFile { path: path.clone(), size, complete_at };
        let (_, Some(file)) = self.inner.perform(step)? else {
            return Ok(());
        };

        if let Err(error) = copy_sparsely(source, &file) {
            drop(file);
            self.inner.perform(DraftStep::RemoveFile(path.clone()))?;
            return Err(error);
        }

        // Only Linux can sync all small files at once, at the end.
        if is_large || !cfg!(target_os = "linux") {
            file.sync_all()?;
        }
        Ok(())
    }
}

impl<'a> DraftFolder<'a> {
    /// Opens a folder, and creates it if it is missing.
    fn create(path: &Path, access: Option<&'a OutsideFiles>) -> io::Result<Self> {
        let file = if let Some(access) = access {
            // New folders should belong to the node's user where that user may create them.
            let no_proxy = None;
            let _ = OutsideFiles::new(no_proxy)?.create_folder(path);
            access.open_new_folder(path)?
        } else {
            fs::create_dir_all(path)?;
            FolderHandle::open(path)?.root().parent.try_clone()?.into_std_file()
        };

        Ok(Self { file, path: path.to_owned(), access })
    }

    fn child(&self, name: &TreePath, file: File) -> Self {
        Self { file, path: self.path.join(name.to_path()), access: self.access }
    }

    fn perform(&self, step: DraftStep) -> io::Result<(Response, Option<File>)> {
        match self.access {
            Some(access) => access.change_draft(&self.file, &self.path, step),
            None => step.perform(&self.file, &self.path),
        }
    }
}

fn copy_sparsely(source: StreamFile, mut file: &File) -> io::Result<()> {
    let mut reader = (source.open)()?;
    let mut block = Vec::with_capacity(ZEROS.len());
    let mut size = 0;

    while reader.by_ref().take(ZEROS.len() as u64).read_to_end(&mut block)? > 0 {
        size += block.len() as u64;
        if block == ZEROS {
            file.seek(io::SeekFrom::Start(size))?;
        } else {
            file.write_all(&block)?;
        }
        block.clear();
    }

    if size != source.size {
        return Err(io::Error::new(ErrorKind::InvalidData, "the stored file has the wrong length"));
    }
    file.set_len(size)
}
