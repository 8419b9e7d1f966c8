//! Pages, trees and tar archives under fuzzing.
//!
//! Other members send pages, and clients send archives, so neither can be trusted. Each target of
//! `cargo xtask fuzz` pairs a check with a function that returns valid inputs for the fuzzer to
//! mutate.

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

    // A fuzzer cannot guess hashes, so an object refers to earlier objects by placeholders.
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

    let Some(root) = ids.last().map(|id| ContentId(id.0)) else {
        return;
    };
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
    let Ok(root) = store.put_archive(archive.as_slice()) else {
        return;
    };
    let files = checked_listing(&store, root);
    assert!(files.is_some(), "the tree of an accepted archive cannot be listed");

    let mut written = Vec::new();
    if store.write_archive(root, &mut written).is_ok() {
        assert_eq!(checked_listing(&store, must(store.put_archive(written.as_slice()))), files);
    }
}

/// Properties of a file that must survive the round trip through an archive.
#[derive(Debug, PartialEq, Eq)]
struct ListedFile {
    path: PathBuf,
    kind: FileKind,
    size: u64,
}

/// Returns the files of a tree; `None` if the store refuses the tree. Each file must lie in a
/// folder of the tree, and so neither outside of the tree nor behind a link.
fn checked_listing(store: &ContentStore, root: ContentId) -> Option<Vec<ListedFile>> {
    let files = store.list(root, Path::new("")).ok()?;

    let mut folders = BTreeSet::from([Path::new("")]);
    for file in &files {
        let is_plain = file
            .path
            .components()
            .all(|name| matches!(name, Component::Normal(_)));
        let is_inside = file.path.parent().is_some_and(|parent| folders.contains(parent));
        assert!(is_plain && is_inside, "O4: {} leaves the tree", file.path.display());

        if file.kind == FileKind::Folder {
            folders.insert(file.path.as_path());
        }
    }

    let listing = files
        .into_iter()
        .map(|file| ListedFile { path: file.path, kind: file.kind, size: file.size })
        .collect();
    Some(listing)
}

/// Returns a tree with a branch, and a tree with a file of several levels.
fn trees() -> Vec<Vec<u8>> {
    let [first, second, third, _] = PLACEHOLDERS.map(|placeholder| ObjectId([placeholder; 32]));
    let text = b"text".to_vec();

    let with_branch = join(&[
        sample_leaf(FileContent::Inline(Bytes(text.clone()))),
        Page::Branch(single_child(first)).encode(),
        sample_root(1, second),
    ]);
    let with_large_file = join(&[
        text,
        Page::Parts(single_part(0, first)).encode(),
        sample_leaf(FileContent::Parts(single_part(1, second))),
        sample_root(0, third),
    ]);

    vec![with_branch, with_large_file]
}

/// Encodes a leaf with a folder, a link, and a file that has `content`.
fn sample_leaf(content: FileContent) -> Vec<u8> {
    let entries = vec![
        entry("a", EntryKind::Folder),
        entry("a/b", EntryKind::Link { target: Bytes(b"..".to_vec()) }),
        entry("a/c", EntryKind::File { content, same_as: None }),
    ];
    Page::Leaf(entries).encode()
}

/// Encodes a root with one child.
fn sample_root(depth: u8, child: ObjectId) -> Vec<u8> {
    let root = Root {
        agent: None,
        folder: None,
        digest: ContentId([0; 32]),
        size: 4,
        files: 2,
        depth,
        children: single_child(child),
    };
    Page::Root(root).encode()
}

fn entry(path: &str, kind: EntryKind) -> Entry {
    let path = must(TreePath::from_path(Path::new(path)));
    Entry { kind, ..Entry::folder(path) }
}

fn single_child(id: ObjectId) -> Vec<Child> {
    vec![Child { id, first: TreePath::default(), has_references: true }]
}

fn single_part(depth: u8, id: ObjectId) -> PartList {
    PartList { depth, parts: vec![Part { id, length: 4 }] }
}

/// Returns an archive with a file that has an extended attribute, and with links of both kinds.
fn archives() -> Vec<Vec<u8>> {
    let mut archive = Builder::new(Vec::new());
    must(archive.append_pax_extensions([("SCHILY.xattr.user.a", b"b".as_slice())]));
    must(archive.append_data(&mut header(EntryType::Regular, 4), "a/b", b"text".as_slice()));
    must(archive.append_link(&mut header(EntryType::Link, 0), "a/c", "a/b"));
    must(archive.append_link(&mut header(EntryType::Symlink, 0), "d", "a"));

    vec![must(archive.into_inner())]
}

fn header(kind: EntryType, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(0o644);
    header.set_size(size);
    header
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
