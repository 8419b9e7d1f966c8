//! Seeds, and inputs of several parts.

use std::{fs, path::Path};

use super::round_trip::must;

/// Root of this source tree.
const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
/// Bytes between the parts of an input. Unlike a length before each part, a separator survives
/// insertions and deletions.
const SEPARATOR: &[u8] = b"\xfe~~\xfd";

/// Returns texts as seeds.
#[must_use]
pub fn seeds_of(texts: &[&str]) -> Vec<Vec<u8>> {
    texts.iter().map(|text| text.as_bytes().to_vec()).collect()
}

/// Returns the contents of the files whose names end with `ending`, below a folder of the source
/// tree. Panics if the folder is unreadable.
#[must_use]
pub fn fixtures(folder: &str, ending: &str) -> Vec<Vec<u8>> {
    let mut contents = Vec::new();
    let mut folders = vec![Path::new(ROOT).join(folder)];
    while let Some(folder) = folders.pop() {
        for entry in must(fs::read_dir(folder)) {
            let path = must(entry).path();
            if path.is_dir() {
                folders.push(path);
            } else if path.to_string_lossy().ends_with(ending) {
                contents.push(must(fs::read(path)));
            }
        }
    }
    contents.sort();
    contents
}

/// Joins parts to one input.
#[must_use]
pub fn join(parts: &[Vec<u8>]) -> Vec<u8> {
    parts.join(SEPARATOR)
}

/// Returns the parts of an input; at least one.
#[must_use]
pub fn split(input: &[u8]) -> Vec<&[u8]> {
    split_at_each(input, SEPARATOR)
}

/// Replaces each run of 32 bytes `placeholder` with `id`. A fuzzer cannot guess a hash or a key.
#[must_use]
pub fn replace_id(bytes: &[u8], placeholder: u8, id: &[u8; 32]) -> Vec<u8> {
    split_at_each(bytes, &[placeholder; 32]).join(id.as_slice())
}

fn split_at_each<'b>(mut bytes: &'b [u8], separator: &[u8]) -> Vec<&'b [u8]> {
    let mut parts = Vec::new();
    while let Some(start) = bytes.windows(separator.len()).position(|window| window == separator) {
        let (part, rest) = bytes.split_at(start);
        parts.push(part);
        bytes = rest.split_at(separator.len()).1;
    }
    parts.push(bytes);
    parts
}
