//! Registry on loopback, from which the local Ollama pulls one model.
//!
//! Ollama can resume a download only when it pulls from a registry, so `pull` runs this one for the
//! duration of a copy. It implements the two endpoints of the OCI Distribution Specification that a
//! pull needs, manifests and blobs, under a random repository name. Nothing is stored here: the
//! layer is streamed from the source (the member that has the model) as Ollama reads it.

use std::{io, net::Ipv4Addr, sync::Arc};

use axum::{
    Router,
    body::Body,
    extract::State,
    http::{HeaderMap, StatusCode, Uri, header},
    response::{IntoResponse as _, Response},
    routing::get,
};
use covey_net::Net;
use covey_os::entropy;
use covey_types::ids::hex;
use futures::{StreamExt as _, TryStreamExt as _, stream::FuturesUnordered};
use hyper::server::conn::http1;
use hyper_util::{rt::TokioIo, service::TowerToHyperService};
use tokio::{net::TcpListener, sync::mpsc};

use super::{
    layers::ModelLayer,
    message::{CopyError, CopySource, FileRange},
    reader,
};

/// Namespace of the temporary names under which Ollama pulls models.
pub(super) const NAMESPACE: &str = "covey-copy";
/// Maximum number of connections; further ones wait. Ollama reads 16 ranges at once, and keeps some
/// idle connections.
const MAX_CONNECTIONS: usize = 64;
const MANIFEST_TYPE: &str = "application/vnd.docker.distribution.manifest.v2+json";

/// Model that a registry serves.
#[derive(Debug)]
pub(super) struct RegistryModel {
    pub(super) net: Net,
    pub(super) source: CopySource,
    pub(super) manifest: String,
    /// The model's largest layer. Ollama has all the others already.
    pub(super) layer: ModelLayer,
}

/// Registry that has bound its port, and is ready to serve.
#[derive(Debug)]
pub(super) struct LoopbackRegistry {
    listener: TcpListener,
    repository: String,
    /// Name under which Ollama pulls the model.
    pub(super) name: String,
}

#[derive(Debug)]
struct RegistryState {
    model: RegistryModel,
    /// Takes the first error of the source; later errors are dropped.
    errors: mpsc::Sender<CopyError>,
}

impl LoopbackRegistry {
    /// Opens a free port.
    pub(super) async fn bind() -> io::Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;

        // Every user of this computer can reach the port, but cannot guess the name.
        let secret = entropy::bytes::<16>().map_err(|error| io::Error::other(error.to_string()))?;
        let repository = format!("{NAMESPACE}/{}", hex(&secret));
        let name = format!("{}/{repository}:latest", listener.local_addr()?);
        Ok(Self { listener, repository, name })
    }

    /// Serves `model` until its source fails. Dropping the future closes all connections.
    pub(super) async fn serve(self, model: RegistryModel) -> CopyError {
        let (errors, mut first_error) = mpsc::channel(1);
        let prefix = format!("/v2/{}", self.repository);
        let router = Router::new()
            .route(&format!("{prefix}/manifests/latest"), get(manifest))
            .route(&format!("{prefix}/blobs/{{digest}}"), get(layer))
            .with_state(Arc::new(RegistryState { model, errors }));

        let mut connections = FuturesUnordered::new();
        loop {
            tokio::select! {
                Some(error) = first_error.recv() => return error,
                // Ollama notices a broken connection, and reports it.
                Some(_) = connections.next() => {}
                accepted = self.listener.accept(), if connections.len() < MAX_CONNECTIONS => {
                    let stream = match accepted {
                        Ok((stream, _)) => TokioIo::new(stream),
                        Err(error) => return CopyError::Interrupted(error.to_string()),
                    };
                    let service = TowerToHyperService::new(router.clone());
                    connections.push(http1::Builder::new().serve_connection(stream, service));
                }
            }
        }
    }
}

async fn manifest(State(state): State<Arc<RegistryState>>) -> Response {
    ([(header::CONTENT_TYPE, MANIFEST_TYPE)], state.model.manifest.clone()).into_response()
}

/// Serves the whole layer, or the part that a `Range` header asks for.
async fn layer(State(state): State<Arc<RegistryState>>, uri: Uri, headers: HeaderMap) -> Response {
    let layer = &state.model.layer;
    if !uri.path().ends_with(layer.digest.trim_start_matches("sha256:")) {
        return StatusCode::NOT_FOUND.into_response();
    }

    let Some(range_header) = headers.get(header::RANGE) else {
        // Ollama sends its further requests to `Location`, even without a redirect.
        let response_headers = [
            (header::LOCATION, uri.path().to_owned()),
            (header::CONTENT_LENGTH, layer.size.to_string()),
        ];
        return (StatusCode::OK, response_headers, state.layer_body(0, layer.size)).into_response();
    };

    let range = range_header
        .to_str()
        .ok()
        .and_then(|text| parse_range(text, layer.size));
    let Some((first, last)) = range else {
        return StatusCode::RANGE_NOT_SATISFIABLE.into_response();
    };

    let length = last - first + 1;
    let response_headers = [
        (header::CONTENT_RANGE, format!("bytes {first}-{last}/{}", layer.size)),
        (header::CONTENT_LENGTH, length.to_string()),
    ];
    (StatusCode::PARTIAL_CONTENT, response_headers, state.layer_body(first, length)).into_response()
}

impl RegistryState {
    /// Returns a body that streams a range of the layer from the source, and reports its errors.
    fn layer_body(&self, offset: u64, length: u64) -> Body {
        let RegistryModel { net, source, layer, .. } = &self.model;
        let range = FileRange { name: layer.digest.clone(), offset, length };
        let errors = self.errors.clone();

        let bytes = reader::stream(net.clone(), source.clone(), range).inspect_err(move |error| {
            // The channel is full if an earlier error is already ending the registry.
            let _ = errors.try_send(error.clone());
        });
        Body::from_stream(bytes)
    }
}

/// Returns the first and the last byte of a header `bytes=FIRST-[LAST]`, within `size` bytes.
pub(super) fn parse_range(header: &str, size: u64) -> Option<(u64, u64)> {
    let (first_text, last_text) = header.strip_prefix("bytes=")?.split_once('-')?;
    let first: u64 = first_text.parse().ok()?;
    let requested_last = if last_text.is_empty() {
        u64::MAX
    } else {
        last_text.parse().ok()?
    };

    let last = requested_last.min(size.checked_sub(1)?);
    if first <= last { Some((first, last)) } else { None }
}
