//! HTTP client for the certificate authority, which follows the system's proxy settings.

use std::{error::Error as StdError, pin::Pin, time::Duration};

use bytes::Bytes;
use covey_types::domain::DomainSettings;
use http_body_util::Limited;
use hyper::{Request, Response, Uri};
use instant_acme::{BodyWrapper, BytesResponse, Error, HttpClient};
use reqwest::{Body, Certificate, Client, redirect::Policy};

use crate::error::{ObtainError, SettingsError};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout of one request, to the authority or to the DNS provider.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of a response in bytes. The largest is a chain of a few KiB.
const MAX_RESPONSE_LEN: usize = 1 << 20;
/// Maximum size of the URL and of the root certificates in bytes; every member stores them.
const MAX_SETTING_LEN: usize = 16 << 10;

/// Adapter from `instant-acme` to `reqwest`.
pub(crate) struct AuthorityClient(Client);

impl AuthorityClient {
    pub(crate) fn new(settings: &DomainSettings) -> Result<Self, ObtainError> {
        check_authority(settings)?;
        install_crypto_provider();

        let mut builder = Client::builder()
            .https_only(true)
            .redirect(Policy::none())
            .connect_timeout(CONNECT_TIMEOUT)
            .timeout(REQUEST_TIMEOUT);
        if let Some(pem) = &settings.acme_root {
            builder = builder.tls_certs_only(parse_roots(pem)?);
        }

        builder
            .build()
            .map(Self)
            .map_err(|error| ObtainError::Unreachable(root_cause(&error)))
    }
}

impl HttpClient for AuthorityClient {
    fn request(
        &self,
        request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, Error>> + Send>> {
        let response = send(self.0.clone(), request.map(Body::wrap));
        Box::pin(async move { response.await.map_err(|error| Error::Other(Box::new(error))) })
    }
}

async fn send(client: Client, request: Request<Body>) -> reqwest::Result<BytesResponse> {
    let request = reqwest::Request::try_from(request)?;
    let response = Response::<Body>::from(client.execute(request).await?);
    Ok(BytesResponse::from(response.map(|body| Limited::new(body, MAX_RESPONSE_LEN))))
}

/// Checks the form of the authority's URL and root certificates.
///
/// # Errors
///
/// [`SettingsError::Invalid`].
pub fn check_authority(settings: &DomainSettings) -> Result<(), SettingsError> {
    // `instant-acme` panics on a URL that is not a `Uri`.
    let url = &settings.acme_url;
    let is_https = url.parse::<Uri>().is_ok_and(|uri| uri.scheme_str() == Some("https"));
    if !is_https || url.len() > MAX_SETTING_LEN {
        let expected = "the https:// address of an ACME directory";
        return Err(SettingsError::Invalid { key: "acme-url", expected });
    }

    settings.acme_root.as_deref().map(parse_roots).transpose()?;
    Ok(())
}

fn parse_roots(pem: &str) -> Result<Vec<Certificate>, SettingsError> {
    let roots = Certificate::from_pem_bundle(pem.as_bytes()).unwrap_or_default();
    if roots.is_empty() || pem.len() > MAX_SETTING_LEN || pem.contains("PRIVATE KEY") {
        let expected = "certificates in PEM without a private key, at most 16 KiB";
        return Err(SettingsError::Invalid { key: "acme-root", expected });
    }
    Ok(roots)
}

#[expect(
    deprecated,
    reason = "`ring` lacks post-quantum key exchange, but is built for every system"
)]
pub(crate) fn install_crypto_provider() {
    // Fails only if a crypto provider is installed already, and that one works as well.
    let _ = rustls::crypto::ring::default_provider().install_default();
}

/// Returns the text of the innermost error, such as "Connection refused".
pub(crate) fn root_cause(mut error: &(dyn StdError + 'static)) -> String {
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
