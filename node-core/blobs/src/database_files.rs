//! Files of databases, which are valid only together.
//!
//! A user may restore a single file from a snapshot. That would corrupt a database whose other
//! files stayed at a later state. This module recognises two such cases by the names of the files:
//! a database with journals beside it, as in SQLite, and a folder that is one database as a whole.

use std::{ffi::OsStr, path::Path};

use covey_types::ContentId;

use crate::{ContentError, ContentStore, FileInfo, FileKind, path::TreePath};

/// Path within a tree, in the encoding that `graft` expects.
type EncodedPath = Vec<u8>;

/// Smallest page size of SQLite, in bytes. The size of a database is always a multiple of it.
const PAGE_SIZE: u64 = 512;
/// Files that mark the folder of PostgreSQL, `MySQL`, `MariaDB`, `MongoDB` or Redis.
const FOLDER_MARKS: [&str; 5] =
    ["PG_VERSION", "ibdata1", "aria_log_control", "WiredTiger", "appendonly.aof.manifest"];
/// Extensions of configuration files, which can be restored alone even in a database's folder.
const SETTING_EXTENSIONS: [&str; 2] = ["conf", "cnf"];

impl ContentStore {
    /// Returns `path`, followed by the paths that must be replaced with it. For `app.db`, these are
    /// journals such as `app.db-wal`. They are listed even if the snapshot `id` lacks them, so that
    /// restoring it removes a newer journal.
    ///
    /// The paths are encoded for [`graft`](Self::graft). Only listings are read, not file contents.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if the store lacks a part of the listing, and I/O errors.
    pub fn file_group(&self, id: ContentId, path: &Path) -> Result<Vec<EncodedPath>, ContentError> {
        let requested = TreePath::from_path(path)?;
        let mut group = vec![requested.as_bytes().to_vec()];

        // The path may name a journal, or the database itself.
        let database = match requested.database() {
            Some(database) if self.may_be_database_file(id, &database)? => database,
            _ if self.may_be_database_file(id, &requested)? => requested.clone(),
            _ => return Ok(group),
        };

        for member in database.journals().into_iter().chain([database]) {
            if member != requested {
                group.push(member.as_bytes().to_vec());
            }
        }

        Ok(group)
    }

    /// Returns the outermost folder above `path` whose files form one database; an empty path for
    /// the root. Returns `None` if `path` can be replaced alone. Reads no file contents.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if the store lacks a part of the listing, and I/O errors.
    pub fn database_around<'a>(
        &self,
        id: ContentId,
        path: &'a Path,
    ) -> Result<Option<&'a Path>, ContentError> {
        let extension = path.extension().and_then(OsStr::to_str);
        if extension.is_some_and(|extension| SETTING_EXTENSIONS.contains(&extension)) {
            return Ok(None);
        }

        let mut outermost = None;
        for folder in path.ancestors().skip(1) {
            if self.is_database(id, folder)? {
                outermost = Some(folder);
            }
        }

        Ok(outermost)
    }

    /// Guesses from its size and name whether a file is a database. Reading the header would not
    /// do, because an encrypted database has none.
    fn may_be_database_file(&self, id: ContentId, path: &TreePath) -> Result<bool, ContentError> {
        let Some(file) = self.plain_file(id, &path.to_path())? else {
            return Ok(false);
        };
        Ok(file.size.is_multiple_of(PAGE_SIZE) || file.path.extension().is_some())
    }

    /// Returns `true` if `folder` has a file that marks it as the folder of a database.
    fn is_database(&self, id: ContentId, folder: &Path) -> Result<bool, ContentError> {
        for mark in FOLDER_MARKS {
            if self.plain_file(id, &folder.join(mark))?.is_some() {
                return Ok(true);
            }
        }

        // In LevelDB and RocksDB, `CURRENT` names a manifest, which lists the other files.
        if self.plain_file(id, &folder.join("CURRENT"))?.is_none() {
            return Ok(false);
        }

        let has_manifest = self.list(id, folder)?.iter().any(|file| {
            let Ok(name) = file.path.strip_prefix(folder) else {
                return false;
            };
            name.to_str().is_some_and(|name| name.starts_with("MANIFEST-"))
        });
        Ok(has_manifest)
    }

    /// Returns the file at `path`; `None` for a folder, a link, or nothing.
    fn plain_file(&self, id: ContentId, path: &Path) -> Result<Option<FileInfo>, ContentError> {
        match self.list(id, path) {
            Ok(files) => Ok(files.into_iter().next().filter(|file| file.kind == FileKind::File)),
            Err(ContentError::NoFile { .. }) => Ok(None),
            Err(error) => Err(error),
        }
    }
}
