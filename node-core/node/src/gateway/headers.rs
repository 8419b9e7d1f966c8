//! Headers of requests to agents, and of their responses (RFC 9110, section 7.6: intermediaries).
//!
//! These functions do three jobs for the gateway: they parse the `Host` header, rewrite a message
//! for its next hop, and recognise the requests that a foreign web page made a browser send
//! (invariant G3 in `gateway`).

use std::net::IpAddr;

use axum::{
    body::Body,
    http::{HeaderMap, HeaderName, HeaderValue, Method, Version, header, request::Parts},
};
use covey_types::agent::Port;
use hyper::body::Body as _;

use super::Downstream;

/// Hop-by-hop headers, which apply to a single connection (RFC 9110, section 7.6.1).
static HOP_BY_HOP: [HeaderName; 6] = [
    header::CONNECTION,
    header::UPGRADE,
    header::TE,
    header::TRAILER,
    header::TRANSFER_ENCODING,
    HeaderName::from_static("keep-alive"),
];

/// Headers that describe the client to an agent. They are constants, so that their names are not
/// parsed or copied for each request.
const FORWARDED_HOST: HeaderName = HeaderName::from_static("x-forwarded-host");
pub(super) const FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const FORWARDED_PROTO: HeaderName = HeaderName::from_static("x-forwarded-proto");

/// Headers in which a browser describes the cause of a request (W3C, Fetch Metadata).
const FETCH_MODE: HeaderName = HeaderName::from_static("sec-fetch-mode");
const FETCH_DEST: HeaderName = HeaderName::from_static("sec-fetch-dest");
/// Header in which a browser states how the sending page is related to the target.
pub const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// Body of the response to a request from a foreign page.
pub(super) const FOREIGN_PAGE_TEXT: &str =
    "Pages of other sites and agents have no access to this agent, unless it lists them.\n";

/// Returns the agent that the `Host` header names: `NAME.localhost`, with any port (RFC 6761,
/// section 6.3).
pub(crate) fn agent_of(host: &str) -> Option<&str> {
    strip_domain(host, ".localhost")
}

/// Returns the name in a `Host` header without the port and the suffix `domain`; `None` if the name
/// does not end in `domain`.
pub(super) fn strip_domain<'h>(host: &'h str, domain: &str) -> Option<&'h str> {
    let name = without_port(host);
    let name = name.trim_suffix('.');
    let domain_start = name.len().checked_sub(domain.len())?;
    let (agent, suffix) = name.split_at_checked(domain_start)?;
    if agent.is_empty() || !suffix.eq_ignore_ascii_case(domain) {
        return None;
    }

    Some(agent)
}

/// Returns the name or IPv4 address in a `Host` header.
pub fn without_port(host: &str) -> &str {
    host.rsplit_once(':').map_or(host, |(name, _port)| name)
}

/// Returns `true` for a request to upgrade to another protocol, such as a WebSocket.
///
/// An upgrade to HTTP/2 (`h2c`), which Java clients offer with every request, is ignored: later
/// requests on the upgraded connection would bypass the gateway's checks.
pub(super) fn is_upgrade(headers: &HeaderMap) -> bool {
    let protocol = headers.get(header::UPGRADE);
    protocol.is_some_and(|protocol| !protocol.as_bytes().eq_ignore_ascii_case(b"h2c"))
}

/// Rewrites a request for the connection to the agent.
pub fn prepare(parts: &mut Parts, client: &Downstream, wants_upgrade: bool) {
    // `Upgrade` is a hop-by-hop header, so the gateway has to request the upgrade again.
    let upgrade = if wants_upgrade {
        parts.headers.get(header::UPGRADE).cloned()
    } else {
        None
    };
    remove_hop_by_hop(&mut parts.headers);
    if let Some(protocol) = upgrade {
        parts.headers.insert(header::UPGRADE, protocol);
        parts
            .headers
            .insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
    }

    describe_client(&mut parts.headers, client);
    if parts.version == Version::HTTP_2 {
        join_cookies(&mut parts.headers);
    }

    // An origin server expects only the path, not an absolute URI (RFC 9112, section 3.2.1).
    if parts.uri.authority().is_some() {
        let path = parts.uri.path_and_query().map_or("/", |path| path.as_str());
        if let Ok(path) = path.parse() {
            parts.uri = path;
        }
    }
}

/// Sets the `X-Forwarded-*` headers. Incoming values are kept only if a trusted proxy sent them.
fn describe_client(headers: &mut HeaderMap, client: &Downstream) {
    if !is_from_proxy(headers, client) {
        let spoofed: Vec<HeaderName> = headers
            .keys()
            .filter(|name| describes_client(name.as_str()))
            .cloned()
            .collect();
        for name in spoofed {
            headers.remove(name);
        }
        headers.insert(FORWARDED_FOR, client.address.clone());
    }

    if let Some(host) = headers.get(header::HOST).cloned() {
        headers.entry(FORWARDED_HOST).or_insert(host);
    }
    headers
        .entry(FORWARDED_PROTO)
        .or_insert_with(|| client.scheme.clone());
}

/// Returns `true` if a trusted proxy states the address of the client.
pub(super) fn is_from_proxy(headers: &HeaderMap, client: &Downstream) -> bool {
    headers.contains_key(FORWARDED_FOR) && client.is_trusted_proxy()
}

/// Returns `true` for a header by which a client could spoof its address or its scheme.
fn describes_client(name: &str) -> bool {
    name == "forwarded" || has_cgi_prefix(name, "x-forwarded-") || has_cgi_prefix(name, "x-real-ip")
}

/// Whether a header's name begins with `prefix`, counting `_` as `-`. CGI-style servers cannot tell
/// the two apart (RFC 3875, section 4.1.18), so `X_Forwarded_For` could spoof the address too.
fn has_cgi_prefix(name: &str, prefix: &str) -> bool {
    name.len() >= prefix.len()
        && name
            .bytes()
            .map(|byte| if byte == b'_' { b'-' } else { byte })
            .take(prefix.len())
            .eq(prefix.bytes())
}

/// Returns the address of the client. Behind a trusted proxy, this is the address that the proxy
/// appended to `X-Forwarded-For`.
pub(super) fn client_address<'a>(headers: &'a HeaderMap, client: &'a Downstream) -> &'a [u8] {
    let addresses = match headers.get_all(FORWARDED_FOR).into_iter().next_back() {
        Some(forwarded) if client.is_trusted_proxy() => forwarded,
        _ => &client.address,
    };

    let last_address = addresses.as_bytes().rsplit(|byte| *byte == b',').next();
    last_address.unwrap_or_default().trim_ascii()
}

/// Joins the cookies in one header, as HTTP/1.1 requires (RFC 9113, section 8.2.3).
fn join_cookies(headers: &mut HeaderMap) {
    let cookies: Vec<&[u8]> = headers
        .get_all(header::COOKIE)
        .iter()
        .map(HeaderValue::as_bytes)
        .collect();
    if cookies.len() > 1
        && let Ok(joined) = HeaderValue::from_bytes(&cookies.join(&b"; "[..]))
    {
        headers.insert(header::COOKIE, joined);
    }
}

/// Sets the framing headers of a body where hyper would omit them.
///
/// hyper drops the chunked body of a GET request, and strict servers refuse a POST request without
/// `Content-Length` (RFC 9110, section 8.6).
pub(super) fn set_framing_headers(parts: &mut Parts, body: &Body) {
    match body.size_hint().exact() {
        None => {
            parts
                .headers
                .insert(header::TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
        }
        Some(0) if matches!(parts.method, Method::POST | Method::PUT | Method::PATCH) => {
            parts
                .headers
                .insert(header::CONTENT_LENGTH, HeaderValue::from_static("0"));
        }
        Some(_) => {}
    }
}

/// Removes the hop-by-hop headers, including those that `Connection` lists.
pub fn remove_hop_by_hop(headers: &mut HeaderMap) {
    // A pass over the few names of a message costs less than hashing each name to look it up.
    if !headers.keys().any(|name| HOP_BY_HOP.contains(name)) {
        return;
    }

    // `Transfer-Encoding` overrides `Content-Length` (RFC 9112, section 6.3). The length has to go
    // too, or it would take effect once `Transfer-Encoding` is removed.
    if headers.contains_key(header::TRANSFER_ENCODING) {
        headers.remove(header::CONTENT_LENGTH);
    }

    let listed_names: Vec<HeaderName> = headers
        .get_all(header::CONNECTION)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|value| value.split(','))
        // Browsers list this name in every request, and it is removed anyway.
        .filter(|name| *name != "keep-alive")
        .filter_map(|name| name.trim().parse().ok())
        .collect();
    for name in HOP_BY_HOP.iter().chain(&listed_names) {
        headers.remove(name);
    }
}

/// Returns `true` for a request from a page of another origin that the user did not initiate. That
/// page, which may belong to another agent, could otherwise read or control what an agent serves.
/// Frames count too, since they enable clickjacking.
pub fn is_from_another_site(method: &Method, headers: &HeaderMap) -> bool {
    // Programs other than browsers send none of these headers.
    static PAGE_HEADERS: [HeaderName; 3] = [header::ORIGIN, header::REFERER, FETCH_SITE];
    if !headers.keys().any(|name| PAGE_HEADERS.contains(name)) {
        return false;
    }

    let host = header_text(headers, header::HOST);
    let fetch_site = header_text(headers, FETCH_SITE);

    // Without `Origin`, fall back to `Referer`, but only for loopback hosts. An ordinary link has a
    // foreign referer too. Only the `Sec-Fetch-*` headers identify it as a link, and browsers do
    // not send them to other hosts, so every link to those would be refused.
    let mut page_url = header_text(headers, header::ORIGIN);
    if page_url.is_none() && host.is_none_or(is_local) {
        page_url = header_text(headers, header::REFERER);
    }

    let is_foreign = match page_url.map(host_of) {
        // The origin `null` has an empty host. A page with the referrer policy `no-referrer` sends
        // that origin even with its own forms.
        Some("") if fetch_site == Some("same-origin") => false,
        Some(page_host) => !host.is_some_and(|host| host.eq_ignore_ascii_case(page_host)),
        None => matches!(fetch_site, Some("cross-site" | "same-site")),
    };
    is_foreign && !is_link(method, headers)
}

/// Whether a request opens a page in a window of the browser, as a click on a link does.
fn is_link(method: &Method, headers: &HeaderMap) -> bool {
    *method == Method::GET
        && header_text(headers, FETCH_MODE) == Some("navigate")
        && header_text(headers, FETCH_DEST).is_none_or(|destination| destination == "document")
}

/// Returns `true` if the page that sent a request matches one of the `origins` that a port lists.
///
/// An entry is a full origin, `SCHEME://*`, `null`, or the name of an agent. A name stands only for
/// the agent's page at `endpoint_port`, because any program can serve `NAME.localhost` at another
/// port.
pub fn is_from_listed_origin(
    headers: &HeaderMap,
    origins: &[String],
    endpoint_port: Option<u16>,
) -> bool {
    let url =
        header_text(headers, header::ORIGIN).or_else(|| header_text(headers, header::REFERER));
    let Some(url) = url else { return false };
    let Some((scheme, _)) = url.split_once("://") else {
        return url == "null" && origins.iter().any(|listed| listed == "null");
    };
    let page_host = host_of(url);

    // Find the agent that served the page, if the page came through this gateway.
    let host = header_text(headers, header::HOST).unwrap_or_default();
    let domain = if strip_domain(host, ".local").is_some() {
        ".local"
    } else {
        ".localhost"
    };
    let own_scheme = if endpoint_port == Some(Port::HTTPS) {
        "https"
    } else {
        "http"
    };
    let is_at_endpoint = scheme == own_scheme && port_of(page_host) == endpoint_port;
    let page_agent = if is_at_endpoint {
        strip_domain(page_host, domain)
    } else {
        None
    };

    let origin = format!("{scheme}://{page_host}");
    origins.iter().any(|listed| {
        listed.eq_ignore_ascii_case(&origin)
            || listed.strip_suffix("://*") == Some(scheme)
            || page_agent.is_some_and(|agent| listed.eq_ignore_ascii_case(agent))
    })
}

fn header_text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

/// Returns the port in a `Host` header.
pub fn port_of(host: &str) -> Option<u16> {
    let (_name, port) = host.rsplit_once(':')?;
    port.parse().ok()
}

/// Returns the host and the port of a URL; empty if there is no host.
fn host_of(url: &str) -> &str {
    let Some((_scheme, rest)) = url.split_once("://") else {
        return "";
    };
    rest.split('/').next().unwrap_or_default()
}

/// Returns `true` for a host on this machine.
pub(super) fn is_local(host: &str) -> bool {
    agent_of(host).is_some() || is_loopback(host)
}

/// Returns `true` if a `Host` header names loopback, with any port or none.
#[must_use]
pub fn is_loopback(host: &str) -> bool {
    // The last colon may also belong to an IPv6 address, as in `[::1]`.
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.parse::<u16>().is_ok() => name,
        _ => host,
    };

    let ip = name
        .strip_prefix('[')
        .and_then(|name| name.strip_suffix(']'))
        .unwrap_or(name);
    name.eq_ignore_ascii_case("localhost") || ip.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use axum::extract::Request;

    use super::*;

    #[test]
    fn agent_gets_only_the_path_and_the_client_address() {
        let uri_and_client = |uri: &str, client: &str| {
            let (mut parts, ()) = Request::get(uri).body(()).unwrap().into_parts();
            prepare(&mut parts, &Downstream::new(client.parse().unwrap()), false);
            (parts.uri.to_string(), parts.headers[FORWARDED_FOR].to_str().unwrap().to_owned())
        };
        let path = "/a?b=c".to_owned();
        let loopback = "127.0.0.1".to_owned();

        assert_eq!(uri_and_client("/a?b=c", "127.0.0.1"), (path.clone(), loopback.clone()));
        assert_eq!(uri_and_client("http://photos.localhost/a?b=c", "::1"), (path, loopback));
        let (_, client) = uri_and_client("/", "192.168.1.7");
        assert_eq!(client, "192.168.1.7");
    }

    #[test]
    fn cookies_of_http_2_are_joined() {
        let request = Request::builder().version(Version::HTTP_2);
        let request = request.header("cookie", "a=1").header("cookie", "b=2");
        let (mut parts, ()) = request.body(()).unwrap().into_parts();

        prepare(&mut parts, &Downstream::local(), false);

        assert_eq!(Vec::from_iter(parts.headers.get_all("cookie")), ["a=1; b=2"]);
    }

    #[test]
    fn client_cannot_spoof_its_address() {
        let mut request = Request::new(Body::empty());
        let names = "forwarded x-real-ip x-forwarded-for x-forwarded-host x-forwarded-proto \
                     x-forwarded-port x-forwarded-ssl x_forwarded_for x_real-ip";
        for name in names.split(' ') {
            request
                .headers_mut()
                .insert(name, HeaderValue::from_static("for=10.0.0.1"));
        }
        let (mut parts, _) = request.into_parts();

        prepare(&mut parts, &Downstream::local(), false);

        assert!(parts.headers.values().all(|value| value != "for=10.0.0.1"), "{parts:?}");
    }

    #[test]
    fn h2c_is_not_treated_as_an_upgrade() {
        let upgrades = |protocol: &'static str| {
            let protocol = HeaderValue::from_static(protocol);
            is_upgrade(&HeaderMap::from_iter([(header::UPGRADE, protocol)]))
        };

        assert!(upgrades("websocket"));
        assert!(!upgrades("h2c"));
        assert!(!is_upgrade(&HeaderMap::new()));
    }

    #[test]
    fn content_length_of_a_chunked_message_is_removed() {
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_LENGTH, HeaderValue::from_static("5"));
        remove_hop_by_hop(&mut headers);
        assert_eq!(headers.len(), 1, "it is the length of the body");

        headers.insert(header::TRANSFER_ENCODING, HeaderValue::from_static("chunked"));
        remove_hop_by_hop(&mut headers);

        assert!(headers.is_empty(), "{headers:?}");
    }

    #[test]
    fn host_names_the_agent() {
        for (host, agent) in [
            ("photos.localhost:4702", Some("photos")),
            ("photos.LOCALHOST", Some("photos")),
            ("photos.1.localhost.:80", Some("photos.1")),
            ("localhost:4702", None),
            (".localhost", None),
            ("127.0.0.1:4702", None),
            ("photos.localhost.example.org", None),
        ] {
            assert_eq!(agent_of(host), agent, "{host}");
        }
    }

    #[test]
    fn cross_site_request_is_refused_except_for_navigation() {
        let is_refused = |method: Method, headers: &[(&'static str, &'static str)]| {
            let pairs = headers.iter().map(|(name, value)| {
                (HeaderName::from_static(name), HeaderValue::from_static(value))
            });
            is_from_another_site(&method, &pairs.collect())
        };
        let foreign_origin = ("origin", "http://example.org");
        let page = ("referer", "http://example.org/page");
        let link = ("sec-fetch-mode", "navigate");

        assert!(is_refused(Method::GET, &[foreign_origin]));
        assert!(is_refused(Method::GET, &[page]));
        assert!(is_refused(Method::POST, &[foreign_origin, link]));
        assert!(is_refused(Method::GET, &[("origin", "null")]));
        assert!(!is_refused(
            Method::POST,
            &[("origin", "null"), ("sec-fetch-site", "same-origin")]
        ));
        assert!(is_refused(Method::GET, &[("sec-fetch-site", "cross-site")]));
        assert!(!is_refused(Method::GET, &[page, link]));
        assert!(!is_refused(Method::GET, &[page, link, ("sec-fetch-dest", "document")]));
        assert!(is_refused(Method::GET, &[page, link, ("sec-fetch-dest", "iframe")]));
        let bank = ("host", "bank.localhost:4702");
        assert!(!is_refused(Method::POST, &[bank, ("origin", "http://bank.localhost:4702")]));
        assert!(is_refused(Method::POST, &[bank, ("origin", "http://toy.localhost:4702")]));
        assert!(is_refused(Method::POST, &[bank, ("origin", "http://127.0.0.1:3000")]));
        assert!(is_refused(Method::GET, &[bank, ("referer", "http://toy.localhost:4702/")]));
        assert!(is_refused(Method::GET, &[bank, ("sec-fetch-site", "same-site")]));
        assert!(!is_refused(Method::POST, &[]));
        let own_origin = ("origin", "http://photos.local:4703");
        let lan_host = ("host", "photos.local:4703");
        assert!(!is_refused(Method::POST, &[own_origin, lan_host]));
        assert!(is_refused(Method::POST, &[foreign_origin, lan_host]));
        assert!(!is_refused(Method::GET, &[page, lan_host]), "a link");
    }

    #[test]
    fn listed_origins_and_agents_pass() {
        let origins = ["shop", "http://localhost:3000", "moz-extension://*"].map(str::to_owned);
        for (origin, passes) in [
            ("http://shop.localhost:4702", true),
            ("http://localhost:3000", true),
            ("http://shop.localhost:8000", false),
            ("http://shop.local:4702", false),
            ("http://toy.localhost:4702", false),
            ("http://localhost:30000", false),
            ("http://shop", false),
            ("null", false),
            ("moz-extension://0d1f", true),
            ("chrome-extension://0d1f", false),
        ] {
            let headers = HeaderMap::from_iter([
                (header::HOST, HeaderValue::from_static("bank.localhost:4702")),
                (header::ORIGIN, HeaderValue::from_static(origin)),
            ]);
            assert_eq!(is_from_listed_origin(&headers, &origins, Some(4_702)), passes, "{origin}");
        }
    }
}
