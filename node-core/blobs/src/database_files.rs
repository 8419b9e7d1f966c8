//! Files of databases, which are valid only together.

use std::{ffi::OsStr, path::Path};

use covey_types::ContentId;

use crate::{ContentError, ContentStore, FileInfo, FileKind, path::TreePath};

/// Smallest page of SQLite, in bytes; the size of a database is a multiple.
const PAGE_SIZE: u64 = 512;
/// Files that mark the folder of PostgreSQL, `MySQL`, `MariaDB`, `MongoDB` or Redis.
const FOLDER_MARKS: [&str; 5] =
    ["PG_VERSION", "ibdata1", "aria_log_control", "WiredTiger", "appendonly.aof.manifest"];
/// Extensions of the settings in the folder of a database, which depend on no other file.
const SETTING_EXTENSIONS: [&str; 2] = ["conf", "cnf"];

impl ContentStore {
    /// Returns `path`, followed by the paths that must be replaced with it: a database and its
    /// journals, whether the tree has these or not. The paths are encoded for
    /// [`graft`](Self::graft). Needs no chunks.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
    pub fn file_group(&self, id: ContentId, path: &Path) -> Result<Vec<Vec<u8>>, ContentError> {
        let own = TreePath::from_path(path)?;
        let mut group = vec![own.clone()];

        for database in own.database().into_iter().chain([own.clone()]) {
            let file = self.plain_file(id, &database.to_path())?;
            // The header would not do, because an encrypted database has none.
            let may_be_database = file.is_some_and(|file| {
                file.size.is_multiple_of(PAGE_SIZE) || file.path.extension().is_some()
            });
            if may_be_database {
                let members = database.journals().into_iter().chain([database]);
                group.extend(members.filter(|member| *member != own));
                break;
            }
        }
        Ok(group.iter().map(|member| member.as_bytes().to_vec()).collect())
    }

    /// Returns the outermost folder above `path` whose files form one database; an empty path for
    /// the root. Returns `None` if `path` can be replaced alone. Needs no chunks.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a page is not here, and I/O errors.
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

    fn is_database(&self, id: ContentId, folder: &Path) -> Result<bool, ContentError> {
        for mark in FOLDER_MARKS {
            if self.plain_file(id, &folder.join(mark))?.is_some() {
                return Ok(true);
            }
        }

        // In LevelDB and RocksDB, `CURRENT` names a manifest, which lists the other files.
        let is_manifest = |file: &FileInfo| {
            let name = file.path.strip_prefix(folder).ok().and_then(Path::to_str);
            name.is_some_and(|name| name.starts_with("MANIFEST-"))
        };
        Ok(self.plain_file(id, &folder.join("CURRENT"))?.is_some()
            && self.list(id, folder)?.iter().any(is_manifest))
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
