//! Transfer of a model into the local Ollama, by its API alone.
//!
//! Ollama verifies an uploaded layer at once, but cannot resume the upload. It resumes a pull, but
//! verifies only the layers that the last attempt has downloaded. The largest layer is therefore
//! pulled, and all smaller layers are uploaded before.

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
/// Errors of a pull that has joined the download of the previous attempt, whose registry is closed.
const STALE_DOWNLOAD_ERRORS: [&str; 2] = ["context canceled", "max retries exceeded"];

/// Transfer of one model.
pub(super) struct OllamaPull<'a> {
    pub(super) ollama: ServerClient,
    pub(super) net: &'a Net,
    pub(super) source: &'a CopySource,
    pub(super) manifest: &'a str,
    /// Takes the number of bytes that Ollama has.
    pub(super) progress: &'a (dyn Fn(u64) + Sync),
}

impl OllamaPull<'_> {
    /// Gives Ollama the model under its name, unless Ollama has it already.
    pub(super) async fn run(&self) -> Result<(), CopyError> {
        let model = self.source.item.name();
        if !has_model(self.ollama, model, self.manifest).await? {
            let temporary_name = self.transfer().await?;
            // A person may have taken the name during the transfer.
            match has_model(self.ollama, model, self.manifest).await {
                Ok(true) => {}
                Ok(false) => {
                    let names = json!({ "source": temporary_name, "destination": model });
                    self.ollama.call(Method::POST, "/api/copy", Some(names)).await?;
                }
                Err(error @ CopyError::Interrupted(_)) => return Err(error),
                Err(error @ CopyError::Refused(_)) => {
                    self.remove_temporary_names().await?;
                    return Err(error);
                }
            }
        }
        self.remove_temporary_names().await
    }

    /// Brings all layers and the manifest to Ollama, and returns their temporary name.
    async fn transfer(&self) -> Result<String, CopyError> {
        let mut layers = layers::parse(self.manifest)?;
        let layer = layers.pop().ok_or_else(|| CopyError::refused("the model is empty"))?;
        let mut uploaded = 0_u64;
        for small_layer in layers {
            uploaded = uploaded.saturating_add(small_layer.size);
            timeout(WORK_TIMEOUT, self.upload(small_layer))
                .await
                .map_err(|_| silent_server())??;
        }
        let registry = LoopbackRegistry::bind().await;
        let registry = registry.map_err(|error| CopyError::Interrupted(error.to_string()))?;
        let name = registry.name.clone();
        let digest = layer.digest.clone();
        let model = RegistryModel {
            net: self.net.clone(),
            source: self.source.clone(),
            manifest: self.manifest.to_owned(),
            layer,
        };
        tokio::select! {
            biased;
            error = registry.serve(model) => return Err(error),
            result = self.pull(&name, &digest, uploaded) => result?,
        }
        Ok(name)
    }

    async fn upload(&self, layer: ModelLayer) -> Result<(), CopyError> {
        let path = format!("/api/blobs/{}", layer.digest);
        if self.ollama.exchange(Method::HEAD, &path, None).await?.0.is_success() {
            return Ok(());
        }
        let range = FileRange { name: layer.digest, offset: 0, length: layer.size };
        let body = Body::from_stream(reader::stream(self.net.clone(), self.source.clone(), range));
        let response = self.ollama.send(Method::POST, &path, body).await;
        let response = response.map_err(|_| CopyError::interrupted("the transfer broke off"))?;
        let (status, body) = response.json().await?;
        if status.is_success() { Ok(()) } else { Err(refusal(status, &body)) }
    }

    /// Has Ollama pull `name`, and reports the progress of the layer `digest`.
    async fn pull(&self, name: &str, digest: &str, uploaded: u64) -> Result<(), CopyError> {
        // Without `insecure`, Ollama would speak TLS to the registry on loopback.
        let request = Body::from(json!({ "model": name, "insecure": true }).to_string());
        let response = timeout(WORK_TIMEOUT, self.ollama.send(Method::POST, "/api/pull", request));
        let PendingResponse { status, body, connection: _connection } =
            response.await.map_err(|_| silent_server())??;
        let mut lines = StreamReader::new(body.into_data_stream().map_err(io::Error::other));
        let mut line = Vec::new();
        loop {
            line.clear();
            let mut rest = (&mut lines).take(MAX_LINE_LEN);
            let length = timeout(WORK_TIMEOUT, rest.read_until(b'\n', &mut line)).await;
            if !matches!(length, Ok(Ok(1..))) {
                return Err(silent_server());
            }
            let report: Value = serde_json::from_slice(&line).unwrap_or_default();
            let text = |field: &str| report.get(field).and_then(Value::as_str);
            let error = text("error").unwrap_or_default();
            if STALE_DOWNLOAD_ERRORS.iter().any(|stale| error.contains(stale)) {
                return Err(CopyError::interrupted("Ollama is ending the previous attempt"));
            }
            if !status.is_success() || !error.is_empty() {
                return Err(refusal(status, &report));
            }
            if text("status") == Some("success") {
                return Ok(());
            }
            let completed = report.get("completed").and_then(Value::as_u64);
            if let Some(completed) = completed.filter(|_| text("digest") == Some(digest)) {
                (self.progress)(uploaded.saturating_add(completed));
            }
        }
    }

    /// Deletes the temporary names, also those of attempts that a crash has ended. Ollama keeps the
    /// layers that a further name uses.
    async fn remove_temporary_names(&self) -> Result<(), CopyError> {
        let marker = format!("/{NAMESPACE}/");
        for (name, _) in models(self.ollama).await? {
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
    Err(CopyError::interrupted("the receiving computer shares no Ollama that runs"))
}

/// Returns `true` if Ollama has `model` with this manifest, and `false` if the name is free.
pub(super) async fn has_model(
    ollama: ServerClient,
    model: &str,
    manifest: &str,
) -> Result<bool, CopyError> {
    // Ollama ignores the case of names.
    match models(ollama).await?.into_iter().find(|(name, _)| name.eq_ignore_ascii_case(model)) {
        None => Ok(false),
        Some((_, digest)) if is_digest_of(&digest, manifest) => Ok(true),
        Some(_) => Err(CopyError::Refused(format!(
            "the receiving computer has a different model named {model}, which a copy does not \
             replace"
        ))),
    }
}

/// Returns `true` if Ollama lists `digest` for a model with this manifest. The manifest of a created
/// model ends with a line break, which a pull drops in some versions of Ollama.
pub(super) fn is_digest_of(digest: &str, manifest: &str) -> bool {
    [manifest, manifest.trim_end()].into_iter().any(|text| digest == hex(&Sha256::digest(text)))
}

/// Returns the names of Ollama's models, each with the SHA-256 hash of its manifest.
async fn models(ollama: ServerClient) -> Result<Vec<(String, String)>, CopyError> {
    let tags = ollama.call(Method::GET, "/api/tags", None).await?;
    // An unreadable list must not pass for an empty list, in which every name is free.
    let models = tags.get("models").ok_or_else(silent_server)?;
    let entries = models.as_array().into_iter().flatten().map(|model| {
        let text = |field: &str| model.get(field).and_then(Value::as_str).unwrap_or_default();
        (text("name").to_owned(), text("digest").to_owned())
    });
    Ok(entries.collect())
}
