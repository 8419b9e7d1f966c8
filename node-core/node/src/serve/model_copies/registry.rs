//! Registry on loopback, from which the local Ollama pulls one model.
//!
//! The registry serves the two paths of a pull in the OCI Distribution Specification, below a
//! random name. The bytes of a layer come from the source as Ollama reads them.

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
    /// Only layer that Ollama lacks.
    pub(super) layer: ModelLayer,
}

/// Open port of a registry.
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

async fn layer(State(state): State<Arc<RegistryState>>, uri: Uri, headers: HeaderMap) -> Response {
    let RegistryModel { net, source, layer, .. } = &state.model;
    if !uri.path().ends_with(layer.digest.trim_start_matches("sha256:")) {
        return StatusCode::NOT_FOUND.into_response();
    }
    let (status, offset, length, detail) = match headers.get(header::RANGE) {
        // Ollama sends its further requests to `Location`, also without a redirect.
        None => (StatusCode::OK, 0, layer.size, (header::LOCATION, uri.path().to_owned())),
        Some(range) => {
            let range = range.to_str().ok().and_then(|range| parse_range(range, layer.size));
            let Some((first, last)) = range else {
                return StatusCode::RANGE_NOT_SATISFIABLE.into_response();
            };
            let detail = (header::CONTENT_RANGE, format!("bytes {first}-{last}/{}", layer.size));
            (StatusCode::PARTIAL_CONTENT, first, last - first + 1, detail)
        }
    };
    let range = FileRange { name: layer.digest.clone(), offset, length };
    let errors = state.errors.clone();
    let bytes = reader::stream(net.clone(), source.clone(), range)
        .inspect_err(move |error| drop(errors.try_send(error.clone())));
    let headers = [detail, (header::CONTENT_LENGTH, length.to_string())];
    (status, headers, Body::from_stream(bytes)).into_response()
}

/// Returns the first and the last byte of a header `bytes=FIRST-[LAST]`, within `size` bytes.
pub(super) fn parse_range(header: &str, size: u64) -> Option<(u64, u64)> {
    let (first, last) = header.strip_prefix("bytes=")?.split_once('-')?;
    let first = first.parse().ok()?;
    let last = if last.is_empty() { u64::MAX } else { last.parse().ok()? };
    let last = last.min(size.checked_sub(1)?);
    (first <= last).then_some((first, last))
}
