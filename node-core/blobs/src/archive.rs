//! Converts between *trees* (folders in the store) and tar archives, which clients send and get.
//!
//! An archive lists its files in any order, but a tree is built in the order of their paths. An
//! archive is therefore read to its end first. Large files go straight into the store. Small files
//! are stored inline in the tree, so they wait in a temporary buffer, the *spool*.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Read, Seek as _, SeekFrom, Write},
    path::Path,
};

use covey_types::ContentId;
use tar::{Archive, Builder, EntryType, Header};
use tempfile::SpooledTempFile;

use crate::{
    ContentError, ContentStore,
    builder::TreeBuilder,
    index::Class,
    page::{Attributes, Entry, EntryKind, FileContent},
    path::{Bytes, PathCheck, TreePath, system_name},
    tree::OnDamage,
};

/// Nanoseconds per second: archives have times in seconds.
const NANOS_PER_SECOND: i64 = 1_000_000_000;
/// Prefix of the PAX keys of extended attributes, as GNU tar and libarchive write them.
const XATTR_PREFIX: &str = "SCHILY.xattr.";
/// Bytes of small files that are buffered in memory until the archive is read to its end. The rest
/// is buffered in a temporary file.
const SPOOL_LEN: usize = 8 << 20;
/// Maximum size of the holes in all sparse files of an archive, in bytes. Holes take no room in the
/// archive, but we read them as zeros, so without a limit a tiny archive could take hours to read.
const MAX_HOLES_SIZE: u64 = 1 << 40;

/// Archive that was read to its end, but is not a tree yet.
struct ParsedArchive {
    members: BTreeMap<TreePath, Member>,
    /// Numbers of the members to which a hard link refers.
    link_targets: BTreeSet<usize>,
    /// Bytes of the small files.
    spool: SpooledTempFile,
}

/// Entry of an archive that was read.
#[derive(Clone, Debug)]
struct Member {
    /// Position of the entry in the archive. A hard link has the number of its target.
    number: usize,
    attributes: Attributes,
    kind: MemberKind,
}

/// Content of a `Member`.
#[derive(Clone, Debug)]
enum MemberKind {
    /// Folder, symbolic link, or large file whose chunks are in the store already.
    Stored(EntryKind),
    /// Small file in the spool.
    Spooled { offset: u64, length: usize },
}

impl ContentStore {
    /// Stores the files of a tar archive.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]; [`ContentError::Path`] also for a device or a pipe.
    pub fn put_archive(&self, source: impl Read) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        let archive = self.parse_archive(source)?;
        self.build_archive_tree(archive)
    }

    /// Reads all entries of an archive, and stores the chunks of its large files.
    fn parse_archive(&self, source: impl Read) -> Result<ParsedArchive, ContentError> {
        let mut archive = Archive::new(source);
        let mut spool = SpooledTempFile::new_in(SPOOL_LEN, self.folder());
        let mut members = BTreeMap::<TreePath, Member>::new();
        let mut link_targets = BTreeSet::new();
        let mut holes_size = 0_u64;

        for (number, entry) in archive.entries()?.enumerate() {
            let mut entry = entry?;
            let entry_type = entry.header().entry_type();
            if entry_type.is_pax_global_extensions() {
                continue;
            }

            let path = TreePath::from_path(&entry.path()?)?;
            if entry_type.is_gnu_sparse() {
                holes_size = holes_size.saturating_add(holes_of(&entry)?);
                if holes_size > MAX_HOLES_SIZE {
                    let error = io::Error::other("the sparse files have more than 1 TiB of holes");
                    return Err(ContentError::from(error).at(&path.to_path()));
                }
            }

            let member = if entry_type.is_hard_link() {
                let target_path = TreePath::from_path(&entry.link_name()?.unwrap_or_default())?;
                let target = members.get(&target_path).ok_or_else(|| target_path.to_error())?;
                link_targets.insert(target.number);
                target.clone()
            } else {
                let attributes = attributes(&mut entry)?;
                let Some(kind) = self.put_member(&mut entry, &mut spool)? else {
                    return Err(path.to_error());
                };
                Member { number, attributes, kind }
            };
            members.insert(path, member);
        }

        // Reads the padding after the last entry, so that the whole source is consumed.
        io::copy(&mut archive.into_inner(), &mut io::sink())?;

        // An archive may list its top folder as `./`, but a tree has no entry for its root.
        members.remove(&TreePath::default());

        Ok(ParsedArchive { members, link_targets, spool })
    }

    /// Builds the tree from an archive's members. Refuses paths that would lead out of the folder
    /// when the tree is restored (invariant O4 in the crate's documentation).
    fn build_archive_tree(&self, archive: ParsedArchive) -> Result<ContentId, ContentError> {
        let ParsedArchive { members, link_targets, mut spool } = archive;
        let mut tree = TreeBuilder::new(self, Class::Cached);
        let mut check = PathCheck::default();
        let mut first_paths = BTreeMap::<usize, TreePath>::new();

        for (path, Member { number, attributes, kind }) in members {
            let mut kind = kind.load(&mut spool)?;

            // In a tree, hard links refer to the file's first path in sorted order, which need not
            // be its first path in the archive.
            if let EntryKind::File { same_as, .. } = &mut kind
                && link_targets.contains(&number)
            {
                *same_as = first_paths.get(&number).cloned();
                first_paths.entry(number).or_insert_with(|| path.clone());
            }

            // An archive may omit the entries of parent folders, which are then added with default
            // attributes.
            for folder in check.missing_folders(&path) {
                let is_folder = true;
                check.admit(&folder, is_folder)?;
                tree.push(Entry::folder(folder), None)?;
            }

            check.admit(&path, kind == EntryKind::Folder)?;
            // The entry has no fingerprint (metadata for the next scan), because it is not from a
            // disk.
            tree.push(Entry { path, attributes, kind }, None)?;
        }

        let (agent, root_attributes) = (None, None);
        let (stored, _leaves) = tree.finish(agent, root_attributes)?;
        Ok(stored.content)
    }

    /// Writes the files of a tree as a tar archive.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a part of the tree is not here, and I/O errors.
    pub fn write_archive(&self, id: ContentId, target: impl Write) -> Result<(), ContentError> {
        let _guard = self.guard();
        // Fail before writing anything if the tree is incomplete.
        self.complete_root(id)?;

        let whole_tree = Path::new("");
        self.archive_path(id, whole_tree, target)
    }

    /// Writes `path` and everything below it as a tar archive, with the paths that they have in the
    /// tree. An empty path stands for the whole tree.
    ///
    /// # Errors
    ///
    /// [`ContentError::NoFile`], [`ContentError::Missing`] if a part of these files is not here,
    /// and I/O errors. After an error, the written archive is incomplete.
    pub fn archive_path(
        &self,
        id: ContentId,
        path: &Path,
        target: impl Write,
    ) -> Result<(), ContentError> {
        let _guard = self.guard();
        let mut archive = Builder::new(target);
        let mut archived_paths = BTreeSet::new();

        self.visit(id, &TreePath::from_path(path)?, OnDamage::Fail, |entry| {
            if let Err(error) = self.append(&mut archive, &entry, &archived_paths) {
                // `tar` turns a missing chunk into a plain I/O error. Ask the store whether that
                // was the cause, so that the caller gets `Missing`.
                return match self.has_all(entry.references(), Class::Unknown) {
                    Ok(false) => Err(ContentError::Missing(id)),
                    _ => Err(error),
                };
            }

            archived_paths.insert(entry.path);
            Ok(())
        })?;

        archive.into_inner()?.flush()?;
        Ok(())
    }

    /// Appends an entry to the archive. `archived_paths` lists the entries so far; a hard link to
    /// any other path is written as a regular file.
    fn append(
        &self,
        archive: &mut Builder<impl Write>,
        entry: &Entry,
        archived_paths: &BTreeSet<TreePath>,
    ) -> Result<(), ContentError> {
        let Attributes { mode, modified, owner, extended } = &entry.attributes;

        // Extended attributes precede their entry as PAX records.
        let mut records = Vec::new();
        for (Bytes(name), Bytes(value)) in extended {
            let key = format!("{XATTR_PREFIX}{}", String::from_utf8_lossy(name));
            records.push((key, value.as_slice()));
        }
        archive.append_pax_extensions(records.iter().map(|(key, value)| (key.as_str(), *value)))?;

        let modified_seconds = modified.unwrap_or(0) / NANOS_PER_SECOND;
        let mut header = Header::new_gnu();
        header.set_mode(*mode);
        header.set_mtime(u64::try_from(modified_seconds).unwrap_or_default());
        header.set_uid(owner.map_or(0, |owner| owner.user.into()));
        header.set_gid(owner.map_or(0, |owner| owner.group.into()));
        header.set_size(0);

        let path = entry.path.to_path();
        match &entry.kind {
            EntryKind::Folder => {
                header.set_entry_type(EntryType::Directory);
                archive.append_data(&mut header, path, io::empty())?;
            }
            EntryKind::Link { target } => {
                header.set_entry_type(EntryType::Symlink);
                archive.append_link(&mut header, path, system_name(&target.0))?;
            }
            EntryKind::File { same_as: Some(first), .. } if archived_paths.contains(first) => {
                header.set_entry_type(EntryType::Link);
                archive.append_link(&mut header, path, first.to_path())?;
            }
            EntryKind::File { content, .. } => {
                header.set_size(content.size());
                archive.append_data(&mut header, path, self.file(content)?)?;
            }
        }

        Ok(())
    }

    /// Stores the content of a file, folder or symbolic link; `None` for anything else.
    fn put_member(
        &self,
        member: &mut tar::Entry<'_, impl Read>,
        spool: &mut SpooledTempFile,
    ) -> Result<Option<MemberKind>, ContentError> {
        let kind = member.header().entry_type();
        if kind.is_dir() {
            return Ok(Some(MemberKind::Stored(EntryKind::Folder)));
        }
        if kind.is_symlink() {
            let Some(target) = member.link_name_bytes() else {
                return Ok(None);
            };
            let link = EntryKind::Link { target: Bytes(target.into_owned()) };
            return Ok(Some(MemberKind::Stored(link)));
        }
        if !(kind.is_file() || kind.is_contiguous() || kind.is_gnu_sparse()) {
            return Ok(None);
        }

        let file = match self.put_file(member, Class::Cached)? {
            FileContent::Inline(Bytes(bytes)) => {
                let offset = spool.stream_position()?;
                spool.write_all(&bytes)?;
                MemberKind::Spooled { offset, length: bytes.len() }
            }
            content @ FileContent::Parts(_) => {
                MemberKind::Stored(EntryKind::File { content, same_as: None })
            }
        };

        Ok(Some(file))
    }
}

impl MemberKind {
    /// Converts the content for a tree, and reads a small file back from the spool.
    fn load(self, spool: &mut SpooledTempFile) -> io::Result<EntryKind> {
        match self {
            Self::Stored(kind) => Ok(kind),
            Self::Spooled { offset, length } => {
                let mut bytes = vec![0; length];
                spool.seek(SeekFrom::Start(offset))?;
                spool.read_exact(&mut bytes)?;
                Ok(EntryKind::File { content: FileContent::Inline(Bytes(bytes)), same_as: None })
            }
        }
    }
}

/// Returns the size of the holes in a sparse file, in bytes.
fn holes_of(member: &tar::Entry<'_, impl Read>) -> io::Result<u64> {
    Ok(member.size().saturating_sub(member.header().entry_size()?))
}

/// Returns the attributes of an archive entry. The owner is omitted, because restored files belong
/// to the user who runs the node.
fn attributes(member: &mut tar::Entry<'_, impl Read>) -> io::Result<Attributes> {
    let header = member.header();
    if header.entry_type().is_symlink() {
        return Ok(Attributes { mode: 0o777, ..Attributes::default() });
    }

    let mode = header.mode()? & 0o7777;
    let modified = i64::try_from(header.mtime()?)
        .unwrap_or_default()
        .saturating_mul(NANOS_PER_SECOND);
    let extended = extended_attributes(member)?;

    Ok(Attributes { mode, modified: Some(modified), owner: None, extended })
}

/// Returns the extended attributes in the PAX records of an entry, in the order of their names.
fn extended_attributes(member: &mut tar::Entry<'_, impl Read>) -> io::Result<Vec<(Bytes, Bytes)>> {
    let Some(records) = member.pax_extensions()? else {
        return Ok(Vec::new());
    };

    let mut extended = BTreeMap::new();
    for record in records {
        let Ok(record) = record else {
            tracing::warn!("attribute with a line break in an archive is left out");
            continue;
        };
        if let Some(name) = record.key_bytes().strip_prefix(XATTR_PREFIX.as_bytes()) {
            extended.insert(Bytes(name.to_vec()), Bytes(record.value_bytes().to_vec()));
        }
    }

    Ok(extended.into_iter().collect())
}
