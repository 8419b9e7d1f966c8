//! Looks for a mass change, in which most files of a folder are replaced or deleted.

use covey_blobs::{ContentError, ScanSource};
use covey_types::{
    Name,
    agent::{Capture, Catalog, LostFiles},
};

use super::DataFolders;

impl DataFolders {
    /// Prepares `catalog` for recording `capture`.
    pub(super) fn assess_losses(&self, catalog: &mut Catalog, capture: &Capture) {
        if catalog.is_unchanged(&capture.files) {
            return;
        }

        catalog.assess_losses(capture.taken, |snapshot, since| {
            or_none(
                self.content
                    .lost_files(snapshot.files.content, capture.files.content, since),
            )
        });
    }

    /// Does the same for a folder that does not fit into the store. Replaced files are a likely
    /// reason for that, because they take their room twice.
    pub(super) fn assess_losses_on_disk(&self, name: &Name, source: ScanSource<'_>) {
        let result = self.update(name, |catalog| {
            let mut assessed = catalog.clone();
            assessed.assess_losses(self.now(), |snapshot, since| {
                or_none(self.content.lost_files_on_disk(snapshot.files.content, source, since))
            });

            // Only the label is worth a write, because no snapshot follows.
            catalog.snapshots = assessed.snapshots;
        });

        if let Err(error) = result {
            tracing::warn!(agent = %name, %error, "cannot record a mass change");
        }
    }
}

/// A damaged old snapshot must not keep a new one from being taken.
fn or_none(result: Result<LostFiles, ContentError>) -> LostFiles {
    result.unwrap_or_else(|error| {
        tracing::debug!(%error, "cannot compare a folder with its history");
        LostFiles::default()
    })
}
