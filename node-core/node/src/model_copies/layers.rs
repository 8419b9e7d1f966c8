//! Layout of the folder in which Ollama stores its models.
//!
//! `manifests/` has a JSON file for each model, which lists the model's layers. `blobs/` has a file
//! for each layer, named after its SHA-256 digest. Names and digests come from other computers and
//! become parts of paths, so they are validated here.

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
    let OllamaManifest { config, mut layers } =
        serde_json::from_str(manifest).map_err(|_| unknown_format())?;
    layers.push(config);
    if !layers.iter().all(|layer| is_valid_digest(&layer.digest)) {
        return Err(unknown_format());
    }

    layers.sort_by(|a, b| (a.size, &a.digest).cmp(&(b.size, &b.digest)));
    layers.dedup();
    Ok(layers)
}

fn is_valid_digest(digest: &str) -> bool {
    let Some(hash) = digest.strip_prefix("sha256:") else {
        return false;
    };
    hash.len() == 64 && hash.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn unknown_format() -> CopyError {
    CopyError::refused("the model has a format that Covey does not know")
}

/// Finds the folder in which Ollama stores its models. `modelfile` is Ollama's description of any
/// one model, which contains the path of its weights.
pub(super) fn store_of(modelfile: &str) -> Option<PathBuf> {
    // The line has the form `FROM /path/to/store/blobs/sha256-…`.
    let weights = modelfile.lines().find_map(|line| line.strip_prefix("FROM "))?;
    let blobs = Path::new(weights).parent()?;
    if !blobs.is_absolute() || !blobs.ends_with("blobs") {
        return None;
    }

    blobs.parent().map(Path::to_owned)
}

/// Returns the path of a model's manifest in the store. A name is `[[HOST/]NAMESPACE/]MODEL:TAG`.
pub(super) fn manifest_path(name: &str) -> Option<PathBuf> {
    let (repository, tag) = name.rsplit_once(':')?;
    let mut parts = repository.rsplitn(3, '/');
    let model = parts.next()?;
    let namespace = parts.next().unwrap_or("library");
    let host = parts.next().unwrap_or("registry.ollama.ai");

    let components = ["manifests", host, namespace, model, tag];
    if !components.into_iter().all(is_safe_component) {
        return None;
    }
    Some(components.iter().collect())
}

/// Whether a part of a model's name is an ordinary file name: not empty, not `..`, and no path.
fn is_safe_component(part: &str) -> bool {
    part.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_')
        && part.chars().all(|c| c.is_ascii_alphanumeric() || "_-.:".contains(c))
}
