//! Fuzz target for the parsers of a model copy: manifests, names and byte ranges.

use std::path::{Component, Path};

use covey_simulator::fuzz::consume;

use super::{gguf, layers, registry::parse_range};

/// Valid inputs of [`check_parsers`].
pub(crate) const SEEDS: &[&str] = &[
    r#"{"config":{"digest":"sha256:00","size":1},"layers":[]}"#,
    "FROM /models/blobs/sha256-00",
    "hf.co/ada/smol:q8_0",
    "smol-00001-of-00002.gguf",
    "bytes=2-5",
];

/// Passes `bytes` to each parser of a copy.
pub(crate) fn check_parsers(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    consume(layers::parse(&text));
    consume(layers::store_of(&text));
    consume(gguf::parts(Path::new(&*text)));

    // No name may lead out of the store, and no range out of the file.
    if let Some(path) = layers::manifest_path(&text) {
        assert!(path.components().all(|part| matches!(part, Component::Normal(_))));
    }
    assert!(parse_range(&text, 10).is_none_or(|(first, last)| first <= last && last < 10));
}
