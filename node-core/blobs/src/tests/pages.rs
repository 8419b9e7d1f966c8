//! In large trees, the cost is proportional to the change.

use super::*;
use crate::{
    builder::TreeBuilder,
    index::Class,
    page::{Child, Entry, EntryKind, FileContent, Page, Part, PartList, Root},
    path::TreePath,
};

/// Stores a tree with up to `count` files in one folder, without reading them from a disk.
/// `content` returns the bytes of each file, or `None` to omit it.
pub(super) fn many_files(
    store: &ContentStore,
    count: u32,
    content: impl Fn(u32) -> Option<Vec<u8>>,
) -> ContentId {
    let mut tree = TreeBuilder::new(store, Class::Data);
    let folder = TreePath::default().join("mail".as_ref());
    tree.push(Entry::folder(folder.clone()), None).unwrap();
    for (number, bytes) in (0..count).filter_map(|number| Some((number, content(number)?))) {
        let kind = EntryKind::File { content: FileContent::Inline(Bytes(bytes)), same_as: None };
        let path = folder.join(format!("{number:05}").as_ref());
        tree.push(Entry { kind, ..Entry::folder(path) }, None).unwrap();
    }
    tree.finish(Some(agent()), None).unwrap().0.content
}

#[test]
fn changed_line_among_50_000_files_sends_less_than_100_kb() {
    let (_provider_folder, provider) = store(AMPLE_QUOTA);
    let (_standby_folder, standby) = store(AMPLE_QUOTA);
    let first = many_files(&provider, 50_000, |number| Some(bytes(number, 200)));
    transfer(first, &provider, &standby);
    let changed_content = |number| Some(bytes(number, if number == 25_000 { 280 } else { 200 }));

    let second = many_files(&provider, 50_000, changed_content);

    let (count, size) = transfer(second, &provider, &standby);
    println!("{count} objects, {size} bytes");
    assert!(count <= 6 && size <= 100_000, "{count} objects, {size} bytes");
}

#[cfg(target_os = "linux")]
#[test]
fn search_for_losses_among_50_000_files_reads_less_than_1_mb() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let content = |number| bytes(number, 2_000);
    let first = many_files(&store, 50_000, |number| Some(content(number)));
    let second = many_files(&store, 50_000, |number| (number != 25_000).then(|| content(number)));

    let (lost, read_bytes, _) = measure_io(|| store.lost_files(first, second, None).unwrap());

    println!("{read_bytes} bytes");
    assert_eq!(lost.count, 1);
    assert!(read_bytes < 1_000_000, "{read_bytes}");
}

#[test]
fn unshared_leaves_are_found_between_trees_of_any_depths() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let root = |count, gap| {
        let id = many_files(&store, count, |number| (number != gap).then(|| bytes(number, 2_000)));
        store.root(id).unwrap()
    };
    let roots = [root(50, 20), root(2_000, 20), root(2_000, 1_000), root(15_000, 20)];
    assert_eq!(roots.each_ref().map(|root| root.depth), [0, 1, 1, 2]);
    let only_in = |root, other| {
        let ids: BTreeSet<_> = store.leaves(other).unwrap().iter().map(|leaf| leaf.id).collect();
        let mut leaves = store.leaves(root).unwrap();
        leaves.retain(|leaf| !ids.contains(&leaf.id));
        leaves
    };

    for old in &roots {
        for new in &roots {
            let expected = (only_in(old, new), only_in(new, old));
            assert_eq!(store.unshared_leaves(old, new).unwrap(), expected);
        }
    }
}

#[test]
fn each_path_of_a_deep_tree_is_listed() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let id = many_files(&store, 15_000, |number| Some(bytes(number, 2_000)));
    let root = store.root(id).unwrap();
    assert_eq!(root.depth, 2);

    assert_eq!(store.list(id, Path::new("mail")).unwrap().len(), 15_001);
    // The files on both sides of the boundary between two leaves, which may be one between branches.
    for leaf in &store.leaves(&root).unwrap()[1..] {
        let first: u32 = leaf
            .first
            .to_path()
            .file_name()
            .unwrap()
            .to_str()
            .unwrap()
            .parse()
            .unwrap();
        for number in [first - 1, first] {
            let path = Path::new("mail").join(format!("{number:05}"));
            assert_eq!(store.list(id, &path).unwrap()[0].path, path);
        }
    }
}

#[test]
fn tree_that_repeats_a_branch_is_refused() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let root = store.root(many_files(&store, 1, |_| Some(Vec::new()))).unwrap();
    let id = store
        .put(&Page::Branch(root.children.clone()).encode(), Class::Data)
        .unwrap();
    let branch = Child { id, first: TreePath::default(), has_references: true };

    let leaves = store.leaves(&Root { depth: 1, children: vec![branch; 2], ..root });

    assert!(matches!(leaves, Err(ContentError::Corrupt(object)) if object == id));
}

#[test]
fn file_whose_pages_multiply_beyond_the_limit_is_refused() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let nested = |width: usize| {
        let parts = |id| vec![Part { id, length: 1 }; width];
        let section = PartList { depth: 0, parts: parts(store::hash(b"a")) };
        let id = store.put(&Page::Parts(section).encode(), Class::Data).unwrap();
        store
            .chunks(&PartList { depth: 1, parts: parts(id) })
            .map(|chunks| chunks.len())
    };

    assert_eq!(nested(100).unwrap(), 10_000);
    assert!(matches!(nested(4_000), Err(ContentError::Corrupt(_))));
}

#[test]
fn small_files_share_objects() {
    let (folder, store) = store(AMPLE_QUOTA);

    many_files(&store, 2_000, |number| Some(bytes(number, 2_000)));

    assert!(objects(&folder).len() < 400, "{}", objects(&folder).len());
}

/// Uses made-up chunk ids for a file of 6 GiB.
#[test]
fn changed_chunk_of_a_huge_file_changes_few_pages() {
    let (folder, store) = store(AMPLE_QUOTA);
    let part = |seed: u32| Part { id: store::hash(&seed.to_le_bytes()), length: 64 << 10 };
    let mut parts: Vec<Part> = (0..100_000).map(part).collect();
    store.put_parts(parts.clone(), Class::Data).unwrap();
    let before = objects(&folder);
    parts.insert(50_000, part(u32::MAX));

    let FileContent::Parts(list) = store.put_parts(parts.clone(), Class::Data).unwrap() else {
        panic!("the file is inline")
    };

    let size = |path| fs::metadata(path).unwrap().len();
    let added_bytes: u64 = objects(&folder).difference(&before).map(size).sum();
    assert!(added_bytes < 30_000, "{added_bytes}");
    assert!(
        store
            .chunks(&list)
            .unwrap()
            .iter()
            .map(|chunk| chunk.id)
            .eq(parts.iter().map(|part| part.id))
    );
}

#[test]
fn versions_of_a_file_share_most_chunks() {
    let (_provider_folder, provider) = store(AMPLE_QUOTA);
    let (_standby_folder, standby) = store(AMPLE_QUOTA);
    let content = bytes(1, 4 << 20);
    transfer(provider.put_bytes("a", &content).unwrap(), &provider, &standby);
    let content = [&content[..1_000_000], b"an insertion", &content[1_000_000..]].concat();

    let second = provider.put_bytes("a", &content).unwrap();

    assert!(transfer(second, &provider, &standby).1 < 400_000);
}

#[cfg(target_os = "linux")]
#[test]
fn keeping_a_further_snapshot_reads_only_its_new_pages() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let version = |version: u32| {
        many_files(&store, 2_000, |number| {
            Some(bytes(number + u32::from(number == version), 1_000))
        })
    };
    let history: Vec<ContentId> = (0..4).map(|number| version(number * 400)).collect();
    store.keep("data/db", &history[..3]).unwrap();

    let (_, bytes_read, _) = measure_io(|| {
        store.keep("data/db", &history[1..]).unwrap();
        store.collect().unwrap();
    });

    assert!(bytes_read < 50_000, "{bytes_read}");
    assert!(history[1..].iter().all(|id| store.verify(*id).unwrap().is_empty()));
}

#[test]
fn diff_lists_added_removed_and_changed_files() {
    let (_folder, store) = store(AMPLE_QUOTA);
    let before = many_files(&store, 3_000, |number| Some(bytes(number, 200)));
    let after = many_files(&store, 3_001, |number| match number {
        7 => None,
        1_500 => Some(bytes(number, 300)),
        _ => Some(bytes(number, 200)),
    });

    let changes = store.diff(before, after).unwrap();

    let file = |path: &str, size| FileInfo {
        path: path.into(),
        kind: FileKind::File,
        size,
        modified: None,
    };
    let expected = [
        FileChange::Removed(file("mail/00007", 200)),
        FileChange::Changed { before: file("mail/01500", 200), after: file("mail/01500", 300) },
        FileChange::Added(file("mail/03000", 200)),
    ];
    assert_eq!(changes, expected);
    assert_eq!(store.list(after, "mail/01500".as_ref()).unwrap(), [file("mail/01500", 300)]);
}
