//! Store of Ollama: manifests by the name of the model, and layers by their SHA-256 digest.

use std::path::{Path, PathBuf};

use serde::Deserialize;

use super::message::CopyError;

/// Layer of a model: weights, template, parameters, licence or configuration.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct ModelLayer {
    /// `sha256:` and 64 hexadecimal digits.
    pub(super) digest: String,
    /// Size in bytes.
    pub(super) size: u64,
}

#[derive(Debug, Deserialize)]
struct OllamaManifest {
    config: ModelLayer,
    layers: Vec<ModelLayer>,
}

/// Returns the distinct layers of a manifest, the largest last.
pub(super) fn parse(manifest: &str) -> Result<Vec<ModelLayer>, CopyError> {
    let invalid = || CopyError::refused("the model has a format that Covey does not know");
    let OllamaManifest { config, mut layers } =
        serde_json::from_str(manifest).map_err(|_| invalid())?;
    layers.push(config);
    layers.sort_by(|a, b| (a.size, &a.digest).cmp(&(b.size, &b.digest)));
    layers.dedup();
    let is_hash = |hash: &str| hash.len() == 64 && hash.bytes().all(|c| c.is_ascii_hexdigit());
    let is_valid = |layer: &ModelLayer| layer.digest.strip_prefix("sha256:").is_some_and(is_hash);
    if layers.iter().all(is_valid) { Ok(layers) } else { Err(invalid()) }
}

/// Returns the folder of the store, from the path of the weights in a Modelfile that Ollama wrote.
pub(super) fn store_of(modelfile: &str) -> Option<PathBuf> {
    let weights = Path::new(modelfile.lines().find_map(|line| line.strip_prefix("FROM "))?);
    let blobs = weights.parent().filter(|blobs| blobs.is_absolute() && blobs.ends_with("blobs"))?;
    blobs.parent().map(Path::to_owned)
}

/// Returns the path of a model's manifest in the store. A name is `[[HOST/]NAMESPACE/]MODEL:TAG`.
pub(super) fn manifest_path(name: &str) -> Option<PathBuf> {
    let (repository, tag) = name.rsplit_once(':')?;
    let mut parts = repository.rsplitn(3, '/');
    let model = parts.next()?;
    let namespace = parts.next().unwrap_or("library");
    let host = parts.next().unwrap_or("registry.ollama.ai");
    let is_valid = |part: &&str| {
        part.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
            && part.chars().all(|c| c.is_ascii_alphanumeric() || "_-.:".contains(c))
    };
    let parts = ["manifests", host, namespace, model, tag];
    parts.iter().all(is_valid).then(|| parts.iter().collect())
}
