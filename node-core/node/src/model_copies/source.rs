//! Source of a copy: finds the files of a model, and sends parts of them.
//!
//! `serve` handles the tunnel that a receiver opens. It opens all files of the model first. The
//! receiver can then ask only for these files, never for an arbitrary path (invariant K3 in
//! `model_copies`). For a shared Ollama or llama.cpp, we ask the server where it keeps the files.

use std::{
    collections::BTreeMap,
    fs::{self, Metadata},
    io::{self, ErrorKind, Read as _, SeekFrom},
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

use axum::http::Method;
use cap_std::{ambient_authority, fs::Dir};
use covey_net::Tunnel;
use covey_runner::Host;
use covey_types::{Name, NodeId};
use serde_json::{Value, json};
use tokio::{
    fs::File,
    io::{AsyncReadExt as _, AsyncSeekExt as _, BufReader, copy_buf},
    task::spawn_blocking,
    time::timeout,
};

use super::{
    gguf, layers,
    message::{
        CopyError, FileRequest, GgufFile, ListingResponse, ModelListing, SILENCE_TIMEOUT,
        SourceItem,
    },
    queue::CopyQueue,
    server::ServerClient,
};
use crate::base::tunnel;

/// Maximum length of a manifest in bytes: about 200 layers, where models have fewer than ten.
const MAX_MANIFEST_LEN: u64 = 32 << 10;

/// Model whose files are open.
pub(super) struct OpenModel {
    listing: ModelListing,
    /// Files by their listed name.
    files: BTreeMap<String, OpenModelFile>,
}

struct OpenModelFile {
    file: File,
    /// Modification time when the file was opened, in microseconds since the Unix epoch.
    modified_us: u64,
}

/// Serves the model `item` to the member `from`, until that member closes the tunnel.
pub(super) async fn serve(
    host: Host,
    queue: CopyQueue,
    from: NodeId,
    item: SourceItem,
    tunnel: Tunnel,
) {
    let model = match item {
        SourceItem::Served { agent, model } => open_served(&host, &agent, model).await,
        SourceItem::File { path } if queue.is_offered(from, &path) => {
            blocking(move || open_gguf(Path::new(&path))).await
        }
        SourceItem::File { .. } => {
            Err(CopyError::refused("the sending computer no longer offers the file"))
        }
    };

    // Every exchange ends with an error, as the receiver closes the tunnel when it is done.
    let _ = send(model, tunnel).await;
}

/// Sends the listing of a model, and answers requests for its files.
pub(super) async fn send(
    model: Result<OpenModel, CopyError>,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let (listing, mut files): (ListingResponse, _) = match model {
        Ok(OpenModel { listing, files }) => (Ok(listing), files),
        Err(error) => (Err(error), BTreeMap::new()),
    };
    tunnel::write(&mut tunnel, &listing).await?;

    loop {
        let request: FileRequest = timeout(SILENCE_TIMEOUT, tunnel::read(&mut tunnel)).await??;
        let (FileRequest::Read(range) | FileRequest::Checksum(range)) = &request;
        let opened = files.get_mut(&range.name).ok_or(ErrorKind::NotFound)?;

        match &request {
            FileRequest::Read(_) => {
                send_bytes(&mut opened.file, range.offset, range.length, &mut tunnel).await?;
            }
            FileRequest::Checksum(_) => {
                let hash = gguf::checksum(&mut opened.file, range).await?;
                // If the file has changed since we opened it, the receiver would end up with blocks
                // from two versions, each with a valid hash. Close the tunnel instead.
                if modified_us(&opened.file.metadata().await?) != opened.modified_us {
                    return Err(ErrorKind::InvalidData.into());
                }
                tunnel::write(&mut tunnel, &hash).await?;
            }
        }
    }
}

/// Sends exactly `length` bytes of a file; fails if the file ends earlier.
async fn send_bytes(
    file: &mut File,
    offset: u64,
    length: u64,
    tunnel: &mut Tunnel,
) -> io::Result<()> {
    file.seek(SeekFrom::Start(offset)).await?;
    let mut bytes = BufReader::with_capacity(gguf::BUFFER_LEN, file.take(length));
    let sent = copy_buf(&mut bytes, tunnel).await?;
    if sent == length {
        Ok(())
    } else {
        Err(ErrorKind::UnexpectedEof.into())
    }
}

/// Asks the server of `agent` where it keeps `model`, and opens the files.
async fn open_served(host: &Host, agent: &Name, model: String) -> Result<OpenModel, CopyError> {
    let found = ServerClient::all(host).into_iter().find(|(name, _)| name == agent);
    let Some((_, server)) = found else {
        return Err(CopyError::Interrupted(format!(
            "{agent} is not a running model server on the sending computer"
        )));
    };

    if server.is_ollama().await? {
        open_from_ollama(server, &model).await
    } else {
        open_from_llama_cpp(server, agent).await
    }
}

/// Opens an Ollama model. Its Modelfile reveals the *store*, the folder where Ollama keeps models.
async fn open_from_ollama(server: ServerClient, model: &str) -> Result<OpenModel, CopyError> {
    let shown = server
        .call(Method::POST, "/api/show", Some(json!({ "model": model })))
        .await?;
    let store = shown
        .get("modelfile")
        .and_then(Value::as_str)
        .and_then(layers::store_of);
    let (Some(store), Some(manifest)) = (store, layers::manifest_path(model)) else {
        return Err(CopyError::refused(
            "Ollama has no GGUF weights for the model on the sending computer",
        ));
    };

    blocking(move || open_layers(&store, &manifest)).await
}

/// Opens the GGUF file that a server reports at `/props`, as llama.cpp does.
async fn open_from_llama_cpp(server: ServerClient, agent: &Name) -> Result<OpenModel, CopyError> {
    let (status, properties) = server.exchange(Method::GET, "/props", None).await?;
    if status.is_server_error() {
        return Err(CopyError::Interrupted(format!("{agent} is loading its model")));
    }

    let reported = properties
        .get("model_path")
        .and_then(Value::as_str)
        .unwrap_or_default();
    let path = PathBuf::from(reported);
    if !path.is_absolute() {
        return Err(CopyError::Refused(format!(
            "{agent} does not report the whole path of its model; choose the GGUF file on the \
             computer that has it"
        )));
    }

    blocking(move || open_gguf(&path)).await
}

/// Opens the layers of the model whose manifest is at `manifest` in the store of Ollama.
///
/// The path of the store comes from the server, which may be sandboxed while this node is not. By
/// planting a symbolic link, the server could make us send any file that the node can read. Links
/// that lead out of the `blobs` folder are therefore refused.
pub(super) fn open_layers(store: &Path, manifest: &Path) -> Result<OpenModel, CopyError> {
    let unreadable = |error: io::Error| read_error(store, &error);

    let mut text = String::new();
    let manifest_file = open_regular(&store.join(manifest)).map_err(unreadable)?;
    manifest_file
        .take(MAX_MANIFEST_LEN)
        .read_to_string(&mut text)
        .map_err(unreadable)?;

    // `Dir` refuses every path and link that leads out of the folder.
    let blobs =
        Dir::open_ambient_dir(store.join("blobs"), ambient_authority()).map_err(unreadable)?;
    let mut files = BTreeMap::new();
    for layer in layers::parse(&text)? {
        let name = layer.digest.replace(':', "-");
        let metadata = blobs.metadata(&name).map_err(unreadable)?;
        if !metadata.is_file() || metadata.len() != layer.size {
            return Err(CopyError::refused("the model is damaged on the sending computer"));
        }

        let file = blobs.open(&name).map_err(unreadable)?.into_std();
        let modified_us = modified_us(&file.metadata().map_err(unreadable)?);
        files.insert(layer.digest, OpenModelFile { file: File::from_std(file), modified_us });
    }

    Ok(OpenModel { listing: ModelListing::Ollama { manifest: text }, files })
}

/// Opens a GGUF file, or all parts of a split model. Files of any other format are refused.
pub(super) fn open_gguf(path: &Path) -> Result<OpenModel, CopyError> {
    let mut listed = Vec::new();
    let mut files = BTreeMap::new();
    for (name, part_path) in gguf::parts(path)? {
        let mut file = open_regular(&part_path).map_err(|error| read_error(&part_path, &error))?;
        let mut magic = [0; 4];
        if file.read_exact(&mut magic).is_err() || magic != *b"GGUF" {
            return Err(gguf::not_gguf());
        }

        let metadata = file.metadata().map_err(|error| read_error(&part_path, &error))?;
        let modified_us = modified_us(&metadata);
        listed.push(GgufFile { name: name.clone(), size: metadata.len(), modified_us });
        files.insert(name, OpenModelFile { file: File::from_std(file), modified_us });
    }

    Ok(OpenModel { listing: ModelListing::Gguf(listed), files })
}

/// Opens a file only if it is a regular file, because opening a named pipe would block.
fn open_regular(path: &Path) -> io::Result<fs::File> {
    if fs::metadata(path)?.is_file() {
        fs::File::open(path)
    } else {
        Err(io::Error::other("not a regular file"))
    }
}

/// Returns the modification time in microseconds since the Unix epoch, or 0 if it is unknown.
fn modified_us(metadata: &Metadata) -> u64 {
    let Ok(modified) = metadata.modified() else { return 0 };
    let since_epoch = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
    since_epoch.as_micros().try_into().unwrap_or_default()
}

fn read_error(path: &Path, error: &io::Error) -> CopyError {
    CopyError::Refused(format!(
        "Covey on the sending computer cannot read {}: {error}",
        path.display()
    ))
}

async fn blocking(
    open: impl FnOnce() -> Result<OpenModel, CopyError> + Send + 'static,
) -> Result<OpenModel, CopyError> {
    spawn_blocking(open)
        .await
        .map_err(|_| CopyError::interrupted("the sending computer is shutting down"))?
}
