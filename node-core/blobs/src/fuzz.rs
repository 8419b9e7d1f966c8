//! Pages, trees and tar archives under fuzzing.

use std::{
    collections::BTreeSet,
    io,
    path::{Component, Path, PathBuf},
};

use covey_simulator::fuzz::{Parser, consume, join, must, replace_id, split};
use covey_types::{ContentId, content::ObjectId};
use tar::{Builder, EntryType, Header};
use tempfile::tempdir;

use crate::{
    ContentStore, FileKind,
    page::{Child, Entry, EntryKind, FileContent, Page, Part, PartList, Root},
    path::{Bytes, TreePath},
    store::hash,
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    Parser::wire::<Page>("page"),
    Parser::new("tree", check_tree, trees),
    Parser::new("archive", check_archive, archives),
];

/// Placeholders of the ids of the objects in an input. More objects could describe a valid file of
/// billions of chunks, since a file may repeat its sections.
const PLACEHOLDERS: [u8; 4] = [0xa0, 0xa1, 0xa2, 0xa3];
/// Quota in bytes that no input reaches.
const QUOTA: u64 = 1 << 30;
/// Size of a header of tar, in bytes.
const BLOCK_LEN: usize = 512;

/// Stores objects as a member sends them, and reads the last object as the root of a tree.
fn check_tree(input: &[u8]) {
    let folder = must(tempdir());
    let store = must(ContentStore::open(folder.path().to_owned(), QUOTA));
    let mut ids: Vec<ObjectId> = Vec::new();
    for part in split(input).into_iter().take(PLACEHOLDERS.len()) {
        let mut object = part.to_vec();
        for (placeholder, id) in PLACEHOLDERS.into_iter().zip(&ids) {
            object = replace_id(&object, placeholder, &id.0);
        }
        let id = hash(&object);
        consume(store.put_object(&id, &object));
        ids.push(id);
    }
    let Some(root) = ids.last().map(|id| ContentId(id.0)) else { return };
    consume((store.missing(root), store.verify(root), store.diff(root, root)));
    consume(checked_listing(&store, root));
    consume(store.write_archive(root, io::sink()));
}

/// Stores an archive, writes it and stores it again. Both trees must have the same files.
fn check_archive(input: &[u8]) {
    let mut archive = input.to_vec();
    for block in archive.as_chunks_mut::<BLOCK_LEN>().0 {
        let mut header = Header::new_old();
        *header.as_mut_bytes() = *block;
        // A sparse file may be valid and stand for terabytes.
        if header.entry_type().is_gnu_sparse() {
            return;
        }
        // A mutated header would fail its checksum.
        if header.as_gnu().is_some() || header.as_ustar().is_some() {
            header.set_cksum();
            *block = *header.as_bytes();
        }
    }
    let folder = must(tempdir());
    let store = must(ContentStore::open(folder.path().to_owned(), QUOTA));
    let Ok(root) = store.put_archive(archive.as_slice()) else { return };
    let files = checked_listing(&store, root);
    assert!(files.is_some(), "the tree of an accepted archive cannot be listed");
    let mut written = Vec::new();
    if store.write_archive(root, &mut written).is_ok() {
        assert_eq!(checked_listing(&store, must(store.put_archive(written.as_slice()))), files);
    }
}

/// Returns the files of a tree; `None` if the store refuses the tree. Each file must lie in a folder
/// of the tree, and so neither outside of the tree nor behind a link.
fn checked_listing(store: &ContentStore, root: ContentId) -> Option<Vec<(PathBuf, FileKind, u64)>> {
    let files = store.list(root, Path::new("")).ok()?;
    let mut folders = BTreeSet::from([Path::new("")]);
    for file in &files {
        let is_plain = file.path.components().all(|name| matches!(name, Component::Normal(_)));
        let is_inside = file.path.parent().is_some_and(|parent| folders.contains(parent));
        assert!(is_plain && is_inside, "O4: {} leaves the tree", file.path.display());
        if file.kind == FileKind::Folder {
            folders.insert(file.path.as_path());
        }
    }
    Some(files.into_iter().map(|file| (file.path, file.kind, file.size)).collect())
}

/// Returns a tree with a branch, and a tree with a file of several levels.
fn trees() -> Vec<Vec<u8>> {
    let [first, second, third, _] = PLACEHOLDERS.map(|placeholder| ObjectId([placeholder; 32]));
    let entry = |path: &str, kind| Entry {
        kind,
        ..Entry::folder(must(TreePath::from_path(Path::new(path))))
    };
    let leaf = |content| {
        let link = entry("a/b", EntryKind::Link { target: Bytes(b"..".to_vec()) });
        let file = entry("a/c", EntryKind::File { content, same_as: None });
        Page::Leaf(vec![entry("a", EntryKind::Folder), link, file]).encode()
    };
    let child = |id| vec![Child { id, first: TreePath::default(), has_references: true }];
    let root = |depth, id| {
        let (digest, children) = (ContentId([0; 32]), child(id));
        Page::Root(Root { agent: None, folder: None, digest, size: 4, files: 2, depth, children })
            .encode()
    };
    let parts = |depth, id| PartList { depth, parts: vec![Part { id, length: 4 }] };
    let text = b"text".to_vec();
    let small_file = leaf(FileContent::Inline(Bytes(text.clone())));
    let large_file = leaf(FileContent::Parts(parts(1, second)));
    vec![
        join(&[small_file, Page::Branch(child(first)).encode(), root(1, second)]),
        join(&[text, Page::Parts(parts(0, first)).encode(), large_file, root(0, third)]),
    ]
}

/// Returns an archive with a file that has an extended attribute, and with links of both kinds.
fn archives() -> Vec<Vec<u8>> {
    let header = |kind, size| {
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(0o644);
        header.set_size(size);
        header
    };
    let mut archive = Builder::new(Vec::new());
    must(archive.append_pax_extensions([("SCHILY.xattr.user.a", b"b".as_slice())]));
    must(archive.append_data(&mut header(EntryType::Regular, 4), "a/b", b"text".as_slice()));
    must(archive.append_link(&mut header(EntryType::Link, 0), "a/c", "a/b"));
    must(archive.append_link(&mut header(EntryType::Symlink, 0), "d", "a"));
    vec![must(archive.into_inner())]
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
