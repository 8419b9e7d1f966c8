//! Freeing space. The outcome of `rustic_core`'s pruning is verified before anything is deleted.

use std::{collections::BTreeSet, sync::atomic::Ordering};

use rustic_core::{Id, LimitOption, TreeId, repofile::BlobType};

use crate::{
    blobs::BlobKey,
    error::{RepositoryError, Result},
    files::Fetched,
    repack::{self, Roots},
    session::Session,
    survey::{Integrity, Survey},
};

/// Bytes that one run may repack at least, or else a tenth of the repository.
const REPACK_BYTES: u64 = 256 << 20;
/// Bytes that one run may repack on a target that has run full.
const TIGHT_REPACK_BYTES: u64 = 32 << 20;

pub(crate) fn ignore_full(result: Result<()>) -> Result<()> {
    result.or_else(|error| if error.is_full() { Ok(()) } else { Err(error) })
}

/// Deletion of all data except the given trees and packs.
pub(crate) struct Sweep<'a> {
    pub session: &'a Session,
    pub kept_trees: Vec<TreeId>,
    pub reserved_packs: BTreeSet<Id>,
}

impl Sweep<'_> {
    pub(crate) fn run(&self) -> Result<()> {
        let Session { repository, blobs, .. } = self.session;
        let strays = blobs.findings.lock().strays.clone();
        for id in strays {
            // The header may have been misread. An intact pack is adopted by the next session.
            if let Some(Fetched::Altered(_)) = self.session.fetch_pack(id)? {
                blobs.findings.lock().strays.remove(&id);
                blobs.backend.view.lock().discarded.insert(id);
            }
        }

        if !repository.files.ran_full.load(Ordering::Relaxed) {
            match self.pass(REPACK_BYTES.max(blobs.backend.pack_bytes() / 10)) {
                Err(error) if error.is_full() => {}
                result => return result,
            }
        }

        // Deleting whole packs needs no space, and may make room for repacking.
        self.pass(0)?;
        ignore_full(self.pass(TIGHT_REPACK_BYTES))
    }

    fn pass(&self, max_repack: u64) -> Result<()> {
        match self.prepare_or_undo(max_repack) {
            // The second attempt begins by healing the packs at which the first has failed.
            Err(RepositoryError::Internal(_)) => self.prepare_or_undo(max_repack)?,
            result => result?,
        }

        // While the new index does not fit, discarded packs are deleted ahead of it. No snapshot
        // needs them, and the next session corrects the index.
        loop {
            match self.session.commit() {
                Err(error) if error.is_full() => {
                    let pack = self.session.blobs.backend.view.lock().discarded.first().copied();
                    self.session.delete_pack(pack.ok_or(error)?)?;
                }
                result => return result,
            }
        }
    }

    fn prepare_or_undo(&self, max_repack: u64) -> Result<()> {
        ignore_full(self.session.heal())?;
        let blobs = &self.session.blobs;
        let before = blobs.backend.view.lock().clone();
        let Err(error) = self.prepare(max_repack) else {
            return Ok(());
        };

        let failed = std::mem::replace(&mut *blobs.backend.view.lock(), before.clone());
        blobs.unload_index();
        blobs.backend.cache.clear();
        for id in failed.packs.into_keys().filter(|id| !before.packs.contains_key(id)) {
            self.session.delete_pack(id)?;
        }
        Err(error)
    }

    /// Fails if a lost directory may be in a pack that becomes readable again.
    fn ensure_loss_is_final(&self) -> Result<()> {
        let findings = &self.session.blobs.findings;
        let mut packs = findings.lock().strays.clone();

        // A full target has no room to set an unreadable pack aside, so it is still a suspect.
        let suspects = findings.lock().suspects.clone();
        for id in suspects {
            if matches!(self.session.fetch_pack(id)?, None | Some(Fetched::Intact(_))) {
                packs.insert(id);
            }
        }

        if packs.is_empty() {
            return Ok(());
        }
        Err(RepositoryError::Unreadable(packs.into_iter().map(pack_path).collect()))
    }

    /// Prunes the view, and verifies that it still has every blob that is needed.
    fn prepare(&self, max_repack: u64) -> Result<()> {
        let Session { repository, blobs, progress, .. } = self.session;
        let known_suspects = blobs.findings.lock().suspects.len();
        let mut roots = Roots::default();
        let mut used = Survey::new(blobs, progress);
        let mut damaged = Survey::new(blobs, progress);
        for tree in &self.kept_trees {
            if used.visit(*tree)? == Integrity::Intact {
                roots.trees.push(*tree);
            } else {
                // `rustic_core` refuses a damaged snapshot, so its remaining blobs are pinned.
                damaged.visit(*tree)?;
            }
        }

        // All data below a lost directory looks unused, so healing must confirm the loss first.
        if blobs.findings.lock().suspects.len() > known_suspects {
            return Err(RepositoryError::internal("a folder could not be read for pruning"));
        }

        if used.has_lost_tree() {
            self.ensure_loss_is_final()?;
        }

        let mut trees = BTreeSet::new();
        blobs.for_each_pack(|pack| {
            trees.extend(
                pack.blobs
                    .iter()
                    .filter(|blob| blob.tpe == BlobType::Tree)
                    .map(|blob| *blob.id),
            );
        })?;

        let mut needed = BTreeSet::new();
        let mut duplicates = BTreeSet::new();
        let mut ambiguous_packs = Vec::new();
        blobs.for_each_pack(|pack| {
            for key in pack.blobs.iter().map(|blob| (blob.tpe, *blob.id)) {
                if damaged.uses(key) || self.reserved_packs.contains(&*pack.id) {
                    roots.pinned.insert(key.1);
                }
                if !used.uses(key) {
                    continue;
                }
                if !needed.insert(key) {
                    duplicates.insert(key);
                }
                if trees.contains(&key.1) && matches!(blobs.locate(twin(key)), Ok(Some(_))) {
                    ambiguous_packs.push((*pack.id, pack.pack_size()));
                }
            }
        })?;
        drop((used, damaged));

        let limit: LimitOption = max_repack.to_string().parse()?;
        let before = blobs.backend.view.lock().discarded.len();
        repack::prune(blobs, &repository.files.cipher, &roots, &repack::options(limit))?;

        // `rustic_core` takes a tree and a file with equal bytes for duplicates, and drops one.
        if !ambiguous_packs.is_empty() {
            for (id, size) in ambiguous_packs {
                blobs.backend.view.lock().discarded.remove(&id);
                blobs.backend.view.lock().packs.insert(id, size);
            }
            blobs.repair_index()?;
        }

        // It also keeps any one of several copies, without reading it.
        let deletes = blobs.backend.view.lock().discarded.len() > before;
        for key in needed {
            let must_read = deletes && duplicates.contains(&key);
            if blobs.locate(key)?.is_none() || (must_read && blobs.read(key)?.is_none()) {
                return Err(RepositoryError::internal("pruning would lose data, and was not done"));
            }
            progress.ensure_active()?;
        }
        Ok(())
    }
}

fn pack_path(id: Id) -> String {
    format!("data/{0:.2}/{0}", id.to_hex().as_str())
}

/// Returns the blob of the other type with the same bytes.
fn twin((kind, id): BlobKey) -> BlobKey {
    match kind {
        BlobType::Tree => (BlobType::Data, id),
        BlobType::Data => (BlobType::Tree, id),
    }
}
