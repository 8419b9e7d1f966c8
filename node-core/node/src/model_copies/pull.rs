//! Transfer of a model into the local Ollama, by its API alone.
//!
//! A model consists of files called *layers*, and Ollama can receive a layer in two ways. An upload
//! is verified at once, but cannot be resumed. A pull can be resumed, but Ollama then verifies only
//! the layers that the last attempt downloaded. To get both, we upload all the small layers, and
//! let Ollama pull only the largest one from a temporary registry on loopback.
//!
//! The pull stores the model under a temporary name. The real name is added only once the model is
//! complete and verified (invariant K1 in `model_copies`).

use std::{io, time::Duration};

use axum::{body::Body, http::Method};
use covey_net::Net;
use covey_runner::Host;
use covey_types::ids::hex;
use futures::TryStreamExt as _;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _},
    time::timeout,
};
use tokio_util::io::StreamReader;

use super::{
    layers::{self, ModelLayer},
    message::{CopyError, CopySource, FileRange},
    reader,
    registry::{LoopbackRegistry, NAMESPACE, RegistryModel},
    server::{PendingResponse, ServerClient, refusal, silent_server},
};

/// Time for which Ollama may be silent. It reports no progress while it verifies a layer, which
/// takes an hour for 400 GB on a hard disk.
const WORK_TIMEOUT: Duration = Duration::from_hours(2);
/// Maximum length of a line of progress in bytes; a line has about 200.
const MAX_LINE_LEN: u64 = 16 << 10;
/// Errors that are worth a retry. Ollama may attach a new pull to the download of our previous
/// attempt, which then fails because that attempt's registry is closed.
const STALE_DOWNLOAD_ERRORS: [&str; 2] = ["context canceled", "max retries exceeded"];

/// Transfer of one model.
pub(super) struct OllamaPull<'a> {
    pub(super) ollama: ServerClient,
    pub(super) net: &'a Net,
    pub(super) source: &'a CopySource,
    pub(super) manifest: &'a str,
    /// Callback that gets the number of bytes that Ollama has so far.
    pub(super) progress: &'a (dyn Fn(u64) + Sync),
}

/// Model in the list of the local Ollama.
struct InstalledOllamaModel {
    name: String,
    /// SHA-256 hash of the manifest.
    digest: String,
}

impl OllamaPull<'_> {
    /// Gives Ollama the model under its name, unless Ollama has it already.
    pub(super) async fn run(&self) -> Result<(), CopyError> {
        let model = self.source.item.name();
        if has_model(self.ollama, model, self.manifest).await? {
            return self.remove_temporary_names().await;
        }

        let temporary_name = self.transfer().await?;

        // Someone may have installed another model under this name during the transfer. We must not
        // replace it (invariant K2 in `model_copies`), so we check again.
        match has_model(self.ollama, model, self.manifest).await {
            Ok(true) => {}
            Ok(false) => {
                let names = json!({ "source": temporary_name, "destination": model });
                self.ollama.call(Method::POST, "/api/copy", Some(names)).await?;
            }
            // The temporary name stays, and keeps the layers for the next attempt.
            Err(error @ CopyError::Interrupted(_)) => return Err(error),
            Err(error @ CopyError::Refused(_)) => {
                self.remove_temporary_names().await?;
                return Err(error);
            }
        }

        self.remove_temporary_names().await
    }

    /// Brings all layers and the manifest to Ollama, and returns their temporary name.
    async fn transfer(&self) -> Result<String, CopyError> {
        let mut layers = layers::parse(self.manifest)?;
        let largest_layer = layers.pop().ok_or_else(|| CopyError::refused("the model is empty"))?;

        let mut uploaded = 0_u64;
        for small_layer in layers {
            uploaded = uploaded.saturating_add(small_layer.size);
            timeout(WORK_TIMEOUT, self.upload(small_layer))
                .await
                .map_err(|_| silent_server())??;
        }

        let registry = LoopbackRegistry::bind()
            .await
            .map_err(|error| CopyError::Interrupted(error.to_string()))?;
        let name = registry.name.clone();
        let digest = largest_layer.digest.clone();
        let model = RegistryModel {
            net: self.net.clone(),
            source: self.source.clone(),
            manifest: self.manifest.to_owned(),
            layer: largest_layer,
        };

        // When the source fails, the pull fails as well. The registry is polled first, so that we
        // report the source's error, which is the real cause.
        tokio::select! {
            biased;
            error = registry.serve(model) => return Err(error),
            result = self.pull(&name, &digest, uploaded) => result?,
        }

        Ok(name)
    }

    /// Streams a layer from the source to Ollama, unless Ollama has the layer already.
    async fn upload(&self, layer: ModelLayer) -> Result<(), CopyError> {
        let path = format!("/api/blobs/{}", layer.digest);
        let (lookup_status, _) = self.ollama.exchange(Method::HEAD, &path, None).await?;
        if lookup_status.is_success() {
            return Ok(());
        }

        let range = FileRange { name: layer.digest, offset: 0, length: layer.size };
        let body = Body::from_stream(reader::stream(self.net.clone(), self.source.clone(), range));
        let response = self
            .ollama
            .send(Method::POST, &path, body)
            .await
            .map_err(|_| CopyError::interrupted("the transfer broke off"))?;

        let (status, reply) = response.json().await?;
        if status.is_success() {
            Ok(())
        } else {
            Err(refusal(status, &reply))
        }
    }

    /// Makes Ollama pull `name`. Reports the progress of the layer `digest`, on top of the bytes
    /// that are already `uploaded`.
    async fn pull(&self, name: &str, digest: &str, uploaded: u64) -> Result<(), CopyError> {
        // Without `insecure`, Ollama would speak TLS to the registry on loopback.
        let request = Body::from(json!({ "model": name, "insecure": true }).to_string());
        let response = timeout(WORK_TIMEOUT, self.ollama.send(Method::POST, "/api/pull", request));
        let PendingResponse { status, body, connection: _connection } =
            response.await.map_err(|_| silent_server())??;

        // The response is a stream of reports, one JSON object per line.
        let mut lines = StreamReader::new(body.into_data_stream().map_err(io::Error::other));
        let mut line = Vec::new();
        loop {
            line.clear();
            let mut rest = (&mut lines).take(MAX_LINE_LEN);
            let length = timeout(WORK_TIMEOUT, rest.read_until(b'\n', &mut line)).await;
            let has_line = matches!(length, Ok(Ok(1..)));
            if !has_line {
                return Err(silent_server());
            }

            let report: Value = serde_json::from_slice(&line).unwrap_or_default();
            let error = text_field(&report, "error");
            if STALE_DOWNLOAD_ERRORS.iter().any(|stale| error.contains(stale)) {
                return Err(CopyError::interrupted("Ollama is ending the previous attempt"));
            }
            if !status.is_success() || !error.is_empty() {
                return Err(refusal(status, &report));
            }
            if text_field(&report, "status") == "success" {
                return Ok(());
            }

            if text_field(&report, "digest") == digest
                && let Some(completed) = report.get("completed").and_then(Value::as_u64)
            {
                (self.progress)(uploaded.saturating_add(completed));
            }
        }
    }

    /// Deletes all temporary names, including any that a crashed attempt has left. Ollama keeps the
    /// layers that another name still uses.
    async fn remove_temporary_names(&self) -> Result<(), CopyError> {
        let marker = format!("/{NAMESPACE}/");
        for InstalledOllamaModel { name, .. } in models(self.ollama).await? {
            if name.starts_with("127.0.0.1:") && name.contains(&marker) {
                let model = json!({ "model": name });
                self.ollama.call(Method::DELETE, "/api/delete", Some(model)).await?;
            }
        }

        Ok(())
    }
}

/// Returns the first shared Ollama of this node.
pub(super) async fn find_ollama(host: &Host) -> Result<ServerClient, CopyError> {
    for (_, server) in ServerClient::all(host) {
        if server.is_ollama().await == Ok(true) {
            return Ok(server);
        }
    }

    Err(CopyError::interrupted("the receiving computer doesn't share a running Ollama"))
}

/// Returns `true` if Ollama has `model` with this manifest, and `false` if the name is free.
/// Fails if a different model has the name.
pub(super) async fn has_model(
    ollama: ServerClient,
    model: &str,
    manifest: &str,
) -> Result<bool, CopyError> {
    let installed = models(ollama).await?;

    // Ollama ignores the case of names.
    match installed.iter().find(|entry| entry.name.eq_ignore_ascii_case(model)) {
        None => Ok(false),
        Some(entry) if is_digest_of(&entry.digest, manifest) => Ok(true),
        Some(_) => Err(CopyError::Refused(format!(
            "the receiving computer has a different model named {model}, which a copy does not \
             replace"
        ))),
    }
}

/// Whether `digest`, taken from Ollama's list of models, is the hash of `manifest`.
pub(super) fn is_digest_of(digest: &str, manifest: &str) -> bool {
    // The manifest of a created model ends with a line break, which a pull drops in some versions
    // of Ollama.
    [manifest, manifest.trim_end()]
        .into_iter()
        .any(|text| digest == hex(&Sha256::digest(text)))
}

/// Returns the models that Ollama has.
async fn models(ollama: ServerClient) -> Result<Vec<InstalledOllamaModel>, CopyError> {
    let tags = ollama.call(Method::GET, "/api/tags", None).await?;
    // An unreadable list must not pass for an empty list, in which every name is free.
    let models = tags.get("models").ok_or_else(silent_server)?;
    let Some(entries) = models.as_array() else {
        return Ok(Vec::new());
    };

    Ok(entries
        .iter()
        .map(|entry| InstalledOllamaModel {
            name: text_field(entry, "name").to_owned(),
            digest: text_field(entry, "digest").to_owned(),
        })
        .collect())
}

/// Returns the text in a field of a JSON object, or an empty text if there is none.
fn text_field<'a>(object: &'a Value, field: &str) -> &'a str {
    object.get(field).and_then(Value::as_str).unwrap_or_default()
}
