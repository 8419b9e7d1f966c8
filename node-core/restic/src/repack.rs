//! Pruning by `rustic_core`. It changes only the view, apart from writing new packs.

use std::collections::BTreeSet;

use rustic_core::{
    FileType, Id, LimitOption, PruneOptions, TreeId,
    jiff::Span,
    repofile::{BlobType, Node, SnapshotFile, Tree},
};
use serde_json::json;

use crate::{
    blobs::Blobs,
    error::{RepositoryError, Result},
    files::Cipher,
};

/// The data that pruning keeps.
#[derive(Default)]
pub(crate) struct Roots {
    /// Trees that are kept with everything below them. They must be intact.
    pub trees: Vec<TreeId>,
    /// Single blobs of either type. They must be in the index.
    pub pinned: BTreeSet<Id>,
}

pub(crate) fn options(max_repack: LimitOption) -> PruneOptions {
    PruneOptions::default()
        .max_repack(max_repack)
        .instant_delete(true)
        .no_resize(true)
        // A pack that was written under a clock that ran ahead would otherwise be too young.
        .keep_pack(Span::new().years(-1000))
}

/// Prunes the view. After a failure, the packs that may have caused it become suspects.
pub(crate) fn prune(
    blobs: &Blobs,
    cipher: &Cipher,
    roots: &Roots,
    options: &PruneOptions,
) -> Result<()> {
    let backend = &blobs.backend;
    blobs.unload_index();
    let pin = (!roots.pinned.is_empty())
        .then(|| Pin::add(blobs, cipher, &roots.pinned))
        .transpose()?;
    for &tree in roots.trees.iter().chain(pin.as_ref().map(|pin| &pin.tree)) {
        backend.insert(
            FileType::Snapshot,
            cipher.encode(&SnapshotFile { tree, ..SnapshotFile::default() })?,
        );
    }

    let plan = backend.run(|| blobs.rustic.prune_plan(options));
    if let Err(RepositoryError::Internal(_)) = plan {
        // Planning may have read another copy of a directory than the caller did.
        blobs.for_each_pack(|pack| {
            if pack.blob_type() == BlobType::Tree
                && pin.as_ref().is_none_or(|pin| pin.pack != *pack.id)
            {
                blobs.findings.lock().suspects.insert(*pack.id);
            }
        })?;
    }
    let plan = plan?;

    backend.clear_snapshots();
    let repacked = plan.repack_packs();
    let outcome = backend.run(|| blobs.rustic.prune(options, plan));
    if let Err(RepositoryError::Internal(_)) = outcome {
        blobs.findings.lock().suspects.extend(repacked.iter().map(|id| **id));
    }
    outcome?;

    if let Some(pin) = pin {
        backend.view.lock().packs.remove(&pin.pack);
        backend.view.lock().memory.remove(&pin.pack);
        blobs.repair_index()?;
    }
    Ok(())
}

/// A directory in memory whose only file consists of the pinned blobs. `rustic_core` keeps what
/// snapshots refer to, and has no other way to name a blob.
struct Pin {
    tree: TreeId,
    pack: Id,
}

impl Pin {
    fn add(blobs: &Blobs, cipher: &Cipher, pinned: &BTreeSet<Id>) -> Result<Self> {
        let content = Some(pinned.iter().map(|id| (*id).into()).collect());
        let directory = Tree { nodes: vec![Node { content, ..Node::default() }] };
        let (json, tree) = directory.serialize().map_err(RepositoryError::internal)?;

        let sealed = cipher.encrypt(&json)?;
        let size = u32::try_from(sealed.len()).map_err(RepositoryError::internal)?;
        let pack = blobs.backend.insert(FileType::Pack, sealed);
        blobs.backend.view.lock().packs.insert(pack, size);

        // The date makes the pack too young to be repacked.
        let index = json!({ "packs": [{
            "id": pack, "size": size, "time": "9000-01-01T00:00:00Z",
            "blobs": [{ "id": tree, "type": "tree", "offset": 0, "length": size }],
        }] });
        blobs.backend.insert(FileType::Index, cipher.encode(&index)?);
        Ok(Self { tree, pack })
    }
}
