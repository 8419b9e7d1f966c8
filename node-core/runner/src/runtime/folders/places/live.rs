//! Reading a data folder without a snapshot, for a backup while snapshots fail.

use std::io;

use covey_blobs::{LiveExclusions, LiveFolder, OutsideFiles, PathKind};
use covey_types::Name;

use super::{COUNT_NO_FILES, DataFolders};

impl DataFolders {
    /// Opens the data folder with its places. Writes nothing, and so needs no free space.
    pub(crate) fn open_live(
        &self,
        name: &Name,
        exclusions: &LiveExclusions<'_>,
    ) -> io::Result<LiveFolder> {
        let catalog = self.catalog(name);
        if catalog.trial.is_some() {
            return Err(io::Error::other("its update may still be undone"));
        }
        let record = self.place_record(name)?;
        if record.intent.is_some() || !record.unfilled.is_empty() {
            return Err(io::Error::other("its files are only partly written"));
        }

        let places = self.locate(&record.active)?;
        let files = OutsideFiles::new(self.proxy_for(name)?.as_ref())?;
        let probe = files.probe(&self.path(name), COUNT_NO_FILES)?;
        if catalog.folder.is_none() || probe.kind != PathKind::Folder {
            return Err(io::Error::other("its data folder is missing"));
        }

        LiveFolder::open_data(files, probe, places, &catalog.exclude, exclusions)
    }
}
