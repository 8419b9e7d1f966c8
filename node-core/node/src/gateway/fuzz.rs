//! Fuzz targets of the gateway: the headers of a request, the first bytes at a TCP port, and the
//! request that opens a tunnel.

use axum::http::{HeaderName, HeaderValue, Request, Version};
use covey_simulator::fuzz::{Parser, consume, seeds_of};

use super::{Downstream, browser, headers, names, tunnel::PortRequest};

pub(crate) const HEAD: Parser = Parser::new("http-head", check_head, || seeds_of(&[SEED]));
pub(crate) const OPENING: Parser = Parser::new("tcp-opening", check_opening, || seeds_of(OPENINGS));
pub(crate) const PORT_REQUEST: Parser = Parser::wire::<PortRequest>("port-request");

const SEED: &str = "http://a.localhost/b?c\nhost:a.localhost:80\norigin:http://[::1]:80\n\
                    referer:http://b/\nconnection:upgrade, x-forwarded-for\nupgrade:websocket\n\
                    cookie:a\ncookie:b\nx-forwarded-for:10.0.0.9\nforwarded:for=10.0.0.9";

const OPENINGS: &[&str] =
    &["POST /a HTTP/1.1\r\nHost: localhost:80\r\nOrigin: http://b\r\n\r\nc", "GET /a\r\n"];

fn check_opening(bytes: &[u8]) {
    consume(browser::classify(bytes, headers::is_local));
}

/// Builds a request from a URI and headers, one per line, and prepares it for an agent. Whatever
/// the headers claim, the agent must see the client's true address, and no other.
fn check_head(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let mut lines = text.lines();
    let (mut parts, ()) = Request::new(()).into_parts();
    parts.version = Version::HTTP_2;
    parts.uri = lines.next().and_then(|uri| uri.parse().ok()).unwrap_or_default();

    for (name, value) in lines.filter_map(|line| line.split_once(':')) {
        // Each value also serves as input for the parsers of host names.
        consume(headers::agent_of(value));
        consume(headers::is_loopback(value));
        consume(names::is_private_host(value));

        if let (Ok(name), Ok(value)) = (name.parse::<HeaderName>(), value.parse::<HeaderValue>()) {
            parts.headers.append(name, value);
        }
    }

    consume(headers::is_from_another_site(&parts.method, &parts.headers));
    let client = Downstream::local();
    let wants_upgrade = headers::is_upgrade(&parts.headers);

    headers::prepare(&mut parts, &client, wants_upgrade);

    assert!(parts.headers.get_all("x-forwarded-for").iter().eq([&client.address]));
    assert!(!parts.headers.contains_key("forwarded"));
}
