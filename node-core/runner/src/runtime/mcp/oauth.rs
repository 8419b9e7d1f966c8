//! OAuth client for remote MCP servers, following "Authorization" in the MCP specification.
//!
//! The client finds the authorization server (RFC 9728, RFC 8414), registers as a public client
//! (RFC 7591), and uses the code flow with PKCE (RFC 7636) for a single resource (RFC 8707). No
//! error and no debug output contains a token.

use std::{fmt, time::Duration};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use bytes::Bytes;
use covey_os::{clock, entropy};
use covey_types::{Wall, mcp::SIGN_IN_CALLBACK, secret::SecretValue};
use hyper::{
    HeaderMap, Method, StatusCode,
    header::{ACCEPT, CONTENT_TYPE, HeaderValue},
};
use reqwest::Url;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use tokio::time::timeout;

use crate::http_client;

/// Timeout of one request to an authorization server, which answers within seconds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Maximum length of a response in bytes. A metadata document has only a few thousand.
const MAX_RESPONSE_LEN: usize = 256 << 10;
/// An access token is renewed this many seconds early, so that it does not expire during a request.
const EXPIRY_MARGIN_S: u64 = 30;
const JSON: &str = "application/json";

/// Reason why there are no new tokens.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum OauthError {
    /// The server offers no sign-in that this client can use: give the agent a key.
    #[error("{0}")]
    Unsupported(String),
    /// The code or the refresh token is not valid: sign in again.
    #[error("{0}")]
    Refused(String),
    /// A later attempt may succeed.
    #[error("{0}")]
    Unavailable(String),
}

/// Our registration at an authorization server.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct OauthClient {
    /// URL of the MCP server; the only address that gets the access token.
    server: String,
    /// Identifier of the MCP server at the authorization server.
    resource: String,
    token_endpoint: String,
    id: String,
    secret: Option<SecretValue>,
}

/// Result of a sign-in.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct OauthTokens {
    client: OauthClient,
    pub(super) access: SecretValue,
    pub(super) refresh: Option<SecretValue>,
    /// Time from which the access token is renewed; `None` if the server states no lifetime.
    pub(super) expires: Option<Wall>,
}

/// Sign-in that waits for a person.
pub(super) struct SignIn {
    /// Page at which the person signs in.
    pub(super) link: Url,
    client: OauthClient,
    /// Identifier of the authorization server.
    issuer: String,
    /// `true` if the server promises to name the issuer in its redirect (RFC 9207).
    names_issuer: bool,
    /// Random value that the redirect must repeat, which ties the redirect to this sign-in.
    state: String,
    /// PKCE secret, which proves that the client that redeems the code has also requested it.
    verifier: String,
}

/// Metadata of a protected resource (RFC 9728, section 2).
#[derive(Deserialize)]
struct ResourceMetadata {
    resource: String,
    #[serde(default)]
    authorization_servers: Vec<String>,
    scopes_supported: Option<Vec<String>>,
}

/// Metadata of an authorization server (RFC 8414, section 2).
#[derive(Deserialize)]
struct IssuerMetadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    registration_endpoint: Option<String>,
    #[serde(default)]
    code_challenge_methods_supported: Vec<String>,
    #[serde(default)]
    authorization_response_iss_parameter_supported: bool,
}

/// Response to a registration (RFC 7591, section 3.2.1).
#[derive(Deserialize)]
struct ClientRegistration {
    client_id: String,
    client_secret: Option<String>,
}

/// Response of the token endpoint (RFC 6749, section 5.1).
#[derive(Deserialize)]
struct TokenResponse {
    access_token: SecretValue,
    refresh_token: Option<String>,
    expires_in: Option<u64>,
}

impl SignIn {
    /// Finds the authorization server of the MCP server at `url`, and registers a client there.
    /// `challenge` is the `WWW-Authenticate` header of the server's 401 response, or empty.
    pub(super) async fn begin(url: &str, challenge: &str) -> Result<Self, OauthError> {
        let server = Url::parse(url).map_err(|error| unsupported(&error))?;
        let resource = discover_resource(&server, challenge).await?;
        let issuer = discover_issuer(&server, &resource).await?;
        let mut link = trusted_url(&server, &issuer.authorization_endpoint)?;
        let token_endpoint = trusted_url(&server, &issuer.token_endpoint)?.into();

        let registration = register(&server, &issuer).await?;
        let client = OauthClient {
            server: url.to_owned(),
            resource: resource.resource,
            token_endpoint,
            id: registration.client_id,
            secret: registration
                .client_secret
                .and_then(|secret| SecretValue::new(secret).ok()),
        };

        let state = random_text()?;
        let verifier = random_text()?;
        let scope = match challenge_parameter(challenge, "scope") {
            Some(scope) => scope.to_owned(),
            None => resource.scopes_supported.unwrap_or_default().join(" "),
        };

        link.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", &client.id)
            .append_pair("redirect_uri", SIGN_IN_CALLBACK)
            .append_pair("state", &state)
            .append_pair("code_challenge", &code_challenge(&verifier))
            .append_pair("code_challenge_method", "S256")
            .append_pair("resource", &client.resource);
        if !scope.is_empty() {
            link.query_pairs_mut().append_pair("scope", &scope);
        }

        let names_issuer = issuer.authorization_response_iss_parameter_supported;
        Ok(Self { link, client, issuer: issuer.issuer, names_issuer, state, verifier })
    }

    /// Completes the sign-in. `address` is the URL to which the browser was redirected, and
    /// contains the code that we exchange for tokens.
    pub(super) async fn finish(&self, address: &str) -> Result<OauthTokens, OauthError> {
        let code = self
            .code_in(address)
            .map_err(|reason| OauthError::Refused(reason.to_owned()))?;
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", code.as_str()),
            ("redirect_uri", SIGN_IN_CALLBACK),
            ("code_verifier", self.verifier.as_str()),
        ];
        self.client.request_tokens(&grant).await
    }

    /// Returns the authorization code in `address`, after checking that it answers this sign-in.
    fn code_in(&self, address: &str) -> Result<String, &'static str> {
        let query = address.trim().split_once('?').map_or("", |(_, query)| query);
        if query_value(query, "state").as_ref() != Some(&self.state) {
            return Err("the address does not belong to this sign-in");
        }

        let is_from_issuer = match query_value(query, "iss") {
            Some(issuer) => issuer == self.issuer,
            None => !self.names_issuer,
        };
        if !is_from_issuer {
            return Err("the address comes from a different server");
        }

        query_value(query, "code").ok_or("the access was not granted")
    }
}

impl OauthTokens {
    /// Parses stored tokens; `None` if they belong to a different server than `url`.
    pub(super) fn decode(stored: &SecretValue, url: &str) -> Option<Self> {
        let tokens: Self = serde_json::from_str(stored.reveal()).ok()?;
        if tokens.client.server != url {
            return None;
        }
        Some(tokens)
    }

    /// Encodes the tokens as the value of a secret.
    pub(super) fn encode(&self) -> Result<SecretValue, String> {
        let text = serde_json::to_string(self).map_err(|error| error.to_string())?;
        SecretValue::new(text).map_err(|error| error.to_string())
    }

    /// Requests a new access token. The server may replace the refresh token too.
    pub(super) async fn renew(&self) -> Result<Self, OauthError> {
        let Some(refresh) = &self.refresh else {
            return Err(OauthError::Refused("the sign-in has expired".to_owned()));
        };

        let grant = [("grant_type", "refresh_token"), ("refresh_token", refresh.reveal())];
        let mut tokens = self.client.request_tokens(&grant).await?;
        tokens.refresh.get_or_insert_with(|| refresh.clone());
        Ok(tokens)
    }
}

impl OauthClient {
    /// Exchanges a `grant`, which is a code or a refresh token, for tokens.
    async fn request_tokens(&self, grant: &[(&str, &str)]) -> Result<OauthTokens, OauthError> {
        let endpoint = Url::parse(&self.token_endpoint).map_err(|error| unsupported(&error))?;

        // A form is encoded like a query, so a copy of the URL serves as the encoder.
        let mut encoder = endpoint.clone();
        encoder
            .query_pairs_mut()
            .clear()
            .extend_pairs(grant)
            .append_pair("client_id", &self.id)
            .append_pair("resource", &self.resource)
            .extend_pairs(self.secret.as_ref().map(|secret| ("client_secret", secret.reveal())));
        let form = encoder.query().unwrap_or_default().to_owned();

        let body = Some(("application/x-www-form-urlencoded", form));
        let Some(response) = fetch::<TokenResponse>(&endpoint, body).await? else {
            return Err(OauthError::Refused("the server has issued no token".to_owned()));
        };

        Ok(OauthTokens {
            client: self.clone(),
            access: response.access_token,
            refresh: response.refresh_token.and_then(|token| SecretValue::new(token).ok()),
            expires: response
                .expires_in
                .filter(|lifetime_s| *lifetime_s > 0)
                .map(renewal_time),
        })
    }
}

/// Returns the time at which to renew a token that was just issued for `lifetime_s` seconds.
fn renewal_time(lifetime_s: u64) -> Wall {
    let usable_ms = lifetime_s.saturating_sub(EXPIRY_MARGIN_S).saturating_mul(1_000);
    Wall(clock::wall().0.saturating_add(usable_ms))
}

/// Returns the decoded value of the parameter `name` in the `query` of a redirect.
fn query_value(query: &str, name: &str) -> Option<String> {
    let url = Url::parse(&format!("{SIGN_IN_CALLBACK}?{query}")).ok()?;
    let (_, value) = url.query_pairs().find(|(key, _)| key == name)?;
    Some(value.into_owned())
}

/// Reads the metadata of an MCP server. A server without metadata is its own authorization server,
/// as in revision 2025-03-26 of MCP.
async fn discover_resource(server: &Url, challenge: &str) -> Result<ResourceMetadata, OauthError> {
    let origin = server.origin().ascii_serialization();
    let general = format!("{origin}/.well-known/oauth-protected-resource");
    let candidates = match challenge_parameter(challenge, "resource_metadata") {
        Some(address) => vec![address.to_owned()],
        None => vec![format!("{general}{}", server.path().trim_end_matches('/')), general],
    };

    match fetch_first::<ResourceMetadata>(server, &candidates).await? {
        Some(metadata) if covers(&metadata.resource, server) => Ok(metadata),
        // The metadata names some other resource. If we accepted that, a malicious server could
        // make us send it tokens that are valid at a different server.
        Some(_) => Err(unsupported(&"its sign-in is that of a different server")),
        None => Ok(ResourceMetadata {
            resource: server.to_string(),
            authorization_servers: vec![origin],
            scopes_supported: None,
        }),
    }
}

/// Reads and checks the metadata of the first authorization server that `resource` names.
async fn discover_issuer(
    server: &Url,
    resource: &ResourceMetadata,
) -> Result<IssuerMetadata, OauthError> {
    const NO_SIGN_IN: &str = "it offers no sign-in";

    let Some(issuer) = resource.authorization_servers.first() else {
        return Err(unsupported(&NO_SIGN_IN));
    };

    let url = trusted_url(server, issuer)?;
    let origin = url.origin().ascii_serialization();
    let path = url.path().trim_end_matches('/');
    let candidates = [
        format!("{origin}/.well-known/oauth-authorization-server{path}"),
        format!("{origin}/.well-known/openid-configuration{path}"),
        format!("{origin}{path}/.well-known/openid-configuration"),
    ];
    let Some(metadata) = fetch_first::<IssuerMetadata>(server, &candidates).await? else {
        return Err(unsupported(&NO_SIGN_IN));
    };

    if metadata.issuer.trim_end_matches('/') != issuer.trim_end_matches('/') {
        return Err(unsupported(&"its sign-in names a different issuer"));
    }
    if !metadata
        .code_challenge_methods_supported
        .iter()
        .any(|method| method == "S256")
    {
        return Err(unsupported(&"its sign-in lacks PKCE"));
    }

    Ok(metadata)
}

/// Registers Covey as a public client with the authorization server (RFC 7591).
async fn register(server: &Url, issuer: &IssuerMetadata) -> Result<ClientRegistration, OauthError> {
    const CLOSED: &str = "its sign-in admits only programs that its provider knows";

    let Some(address) = &issuer.registration_endpoint else {
        return Err(unsupported(&CLOSED));
    };
    let endpoint = trusted_url(server, address)?;

    let request = json!({
        "client_name": "Covey",
        "application_type": "native",
        "redirect_uris": [SIGN_IN_CALLBACK],
        "grant_types": ["authorization_code", "refresh_token"],
        "response_types": ["code"],
        "token_endpoint_auth_method": "none",
    });

    fetch(&endpoint, Some((JSON, request.to_string())))
        .await?
        .ok_or_else(|| unsupported(&CLOSED))
}

/// Returns the first of several documents that exists.
async fn fetch_first<T: DeserializeOwned>(
    server: &Url,
    addresses: &[String],
) -> Result<Option<T>, OauthError> {
    for address in addresses {
        let url = trusted_url(server, address)?;
        if let Some(document) = fetch(&url, None).await? {
            return Ok(Some(document));
        }
    }
    Ok(None)
}

/// Gets a JSON document, or posts a `body` with its media type. Returns `None` if the server
/// refuses the request, or responds with something that is not a `T`.
async fn fetch<T: DeserializeOwned>(
    url: &Url,
    body: Option<(&'static str, String)>,
) -> Result<Option<T>, OauthError> {
    let mut headers = HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(JSON))]);
    let (method, body) = match body {
        Some((media_type, text)) => {
            // The body may contain tokens. `http_client` bypasses proxies for an unencrypted
            // request that has a sensitive header, so we mark this header as sensitive.
            let mut value = HeaderValue::from_static(media_type);
            value.set_sensitive(true);
            headers.insert(CONTENT_TYPE, value);
            (Method::POST, Bytes::from(text))
        }
        None => (Method::GET, Bytes::new()),
    };

    let exchange = async {
        let response = http_client::send(method, url.as_str(), headers, body.into()).await?;
        let status = response.status();
        http_client::read(response.into_body(), MAX_RESPONSE_LEN)
            .await
            .map(|body| (status, body))
    };
    let (status, document) = match timeout(REQUEST_TIMEOUT, exchange).await {
        Ok(Ok(response)) => response,
        Ok(Err(error)) => return Err(unavailable(&error)),
        Err(elapsed) => return Err(unavailable(&elapsed)),
    };

    if status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
        return Err(unavailable(&status));
    }
    if !status.is_success() {
        return Ok(None);
    }

    Ok(serde_json::from_slice(&document).ok())
}

/// Parses an address that a server has named.
///
/// The address must use HTTPS, or else have the scheme and host of the MCP server itself. A server
/// could otherwise direct requests to this computer or to devices on the LAN.
fn trusted_url(server: &Url, address: &str) -> Result<Url, OauthError> {
    match Url::parse(address) {
        Ok(url) if url.scheme() == "https" => Ok(url),
        Ok(url) if url.scheme() == server.scheme() && url.host() == server.host() => Ok(url),
        _ => Err(unsupported(&"its sign-in uses an address without HTTPS")),
    }
}

/// Returns `true` if `resource` is the URL of the server, or a folder above that URL.
fn covers(resource: &str, server: &Url) -> bool {
    let Ok(resource) = Url::parse(resource) else {
        return false;
    };

    // The final slash keeps `/api` from covering `/api2`.
    let resource_path = format!("{}/", resource.path().trim_end_matches('/'));
    let server_path = format!("{}/", server.path().trim_end_matches('/'));
    resource.origin() == server.origin() && server_path.starts_with(&resource_path)
}

/// Returns a parameter of the header `WWW-Authenticate` (RFC 9110, section 11.2).
pub(crate) fn challenge_parameter<'a>(challenge: &'a str, name: &str) -> Option<&'a str> {
    let mut rest = challenge;
    loop {
        let (before, after) = rest.split_once('=')?;
        let (value, next) = match after.strip_prefix('"') {
            Some(quoted) => quoted.split_once('"')?,
            None => after.split_once(',').unwrap_or((after, "")),
        };

        // The name of the parameter is the last word before the `=`.
        if before.rsplit([' ', ',']).next() == Some(name) {
            return Some(value.trim());
        }
        rest = next;
    }
}

/// Returns 256 random bits as text for a URL.
fn random_text() -> Result<String, OauthError> {
    let bytes = entropy::bytes::<32>().map_err(|error| unavailable(&error))?;
    Ok(URL_SAFE_NO_PAD.encode(bytes))
}

fn code_challenge(verifier: &str) -> String {
    URL_SAFE_NO_PAD.encode(Sha256::digest(verifier.as_bytes()))
}

fn unsupported(reason: &impl fmt::Display) -> OauthError {
    OauthError::Unsupported(reason.to_string())
}

fn unavailable(cause: &impl fmt::Display) -> OauthError {
    OauthError::Unavailable(format!("the service for the sign-in does not answer: {cause}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example is that of RFC 7636, appendix B.
    #[test]
    fn code_challenge_is_the_hash_of_the_verifier() {
        assert_eq!(
            code_challenge("dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"),
            "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM"
        );
    }

    #[test]
    fn parameters_of_a_challenge_may_be_quoted() {
        let challenge = r#"Bearer error="no scope=x, sorry", realm=a,scope="read write""#;

        assert_eq!(challenge_parameter(challenge, "scope"), Some("read write"));
        assert_eq!(challenge_parameter(challenge, "realm"), Some("a"));
        assert_eq!(challenge_parameter(challenge, "resource_metadata"), None);
    }

    #[test]
    fn server_names_neither_a_foreign_resource_nor_a_local_address() {
        let server = Url::parse("https://a.example/v1/mcp").unwrap();

        assert!(covers("https://a.example", &server) && covers(server.as_str(), &server));
        assert!(!covers("https://b.example/v1/mcp", &server));
        assert!(!covers("https://a.example/v", &server));
        assert!(trusted_url(&server, "https://login.example/token").is_ok());
        for address in ["http://a.example/token", "http://192.168.1.1/", "javascript:alert(1)"] {
            assert!(trusted_url(&server, address).is_err(), "{address}");
        }
    }
}
