//! Requests for the names under the user's domain: HTTPS at port 443, and a redirect at port 80.

use std::{
    future::{pending, ready},
    net::Ipv4Addr,
    sync::Arc,
};

use axum::{
    Router,
    extract::Request,
    http::{HeaderValue, StatusCode},
    response::{IntoResponse as _, Redirect, Response},
};
use covey_node_logic::outbox::Entrance;
use covey_types::Name;
use futures::FutureExt as _;
use hyper::service::Service as _;
use hyper_util::service::TowerToHyperService;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
};
use tokio_rustls::TlsAcceptor;

use super::{
    AgentPort, ClientSource, Downstream, Gateway,
    audience::{host_of, no_agent},
    headers::is_from_proxy,
    model_requests::{has_model_key, is_model_request},
    names::host_name,
    serve,
    tls::TlsClient,
    visitors::{Visitor, VisitorQueue},
};

/// Address that agents get for a client whom a relay hides: the dummy address of RFC 7600. The
/// relay's own address is private, so an agent would take the client for a local one.
const HIDDEN_CLIENT: Ipv4Addr = Ipv4Addr::new(192, 0, 0, 8);

/// Handler of the requests at port 443.
struct DomainServer {
    gateway: Gateway,
    domain: String,
    /// Routes of the panel, while the control interface offers them.
    panel: watch::Receiver<Option<Router>>,
}

/// Receiver of a request.
#[derive(Debug, PartialEq, Eq)]
enum DomainTarget {
    Panel,
    Models,
    Agent(Name, AgentPort),
}

impl Gateway {
    /// Serves the sites and the panel under `domain`, until the future is dropped.
    pub(crate) async fn serve_domain(
        &self,
        listener: TcpListener,
        acceptor: TlsAcceptor,
        domain: String,
        panel: watch::Receiver<Option<Router>>,
    ) {
        let state = Arc::new(DomainServer { gateway: self.clone(), domain, panel });
        let handshake = |stream: TcpStream| TlsClient::Opening(acceptor.accept(stream).boxed());
        let server = |visitor: Visitor, queue: VisitorQueue<TlsClient>| {
            let mut rules = self.endpoint_rules(visitor.limits());
            rules.scheme = HeaderValue::from_static("https");
            rules.sites = Some(self.entrance.addresses.subscribe());

            let state = Arc::clone(&state);
            let handler = move |request: Request, client: Arc<Downstream>| {
                let state = Arc::clone(&state);
                async move { state.respond(request, &client, visitor).await }
            };
            serve(queue, &self.tasks, rules, pending(), handler)
        };

        self.entrance.serve_visitors(listener, handshake, server).await;
    }

    /// Redirects requests for the names under `domain` to HTTPS, until the future is dropped.
    pub(crate) async fn serve_redirects(&self, listener: TcpListener, domain: String) {
        let server = |visitor: Visitor, queue: VisitorQueue<TcpStream>| {
            let domain = domain.clone();
            let handler = move |request: Request, _: Arc<Downstream>| {
                ready(match secure_url(&request, &domain) {
                    Some(url) => Redirect::permanent(&url).into_response(),
                    None => no_agent(),
                })
            };
            serve(queue, &self.tasks, self.endpoint_rules(visitor.limits()), pending(), handler)
        };

        self.entrance.serve_visitors(listener, |stream| stream, server).await;
    }
}

impl DomainServer {
    async fn respond(&self, request: Request, client: &Downstream, visitor: Visitor) -> Response {
        let gateway = &self.gateway;
        let table = &gateway.entrance;
        let is_outside =
            !visitor.is_at_home() || table.is_forwarded_from_outside(request.headers());
        let target = self.admit(&request, client, is_outside);

        match target {
            None => no_agent(),
            Some(DomainTarget::Models) => {
                Box::pin(gateway.serve_model_client(request, client, ClientSource::Lan)).await
            }
            Some(DomainTarget::Panel) => {
                let routes = self.panel.borrow().clone();
                let Some(routes) = routes else {
                    return StatusCode::SERVICE_UNAVAILABLE.into_response();
                };
                let response = Box::pin(TowerToHyperService::new(routes).call(request));
                response.await.into_response()
            }
            Some(DomainTarget::Agent(agent, port)) => {
                let is_hidden =
                    is_outside && visitor.hides_outsider(is_from_proxy(request.headers(), client));
                let hidden = is_hidden.then(|| hidden_client(client));
                gateway
                    .serve_port(&agent, port, request, hidden.as_ref().unwrap_or(client))
                    .await
            }
        }
    }

    /// Selects the receiver of a request, and ties an outsider's connection to that site.
    fn admit(
        &self,
        request: &Request,
        client: &Downstream,
        is_outside: bool,
    ) -> Option<DomainTarget> {
        let entrance = self.gateway.entrance.addresses.borrow();
        let target = target_of(request, &self.domain, &entrance, is_outside)?;

        if is_outside
            && let DomainTarget::Agent(site, _) = &target
            && let Some(access) = &client.outside
        {
            access.record(site);
        }
        Some(target)
    }
}

fn hidden_client(relay: &Downstream) -> Downstream {
    let mut client = Downstream::new(HIDDEN_CLIENT.into());
    client.scheme = HeaderValue::from_static("https");
    client.outside.clone_from(&relay.outside);
    client
}

/// Selects the receiver of a request. To an outsider, a closed name looks like an unknown one.
fn target_of(
    request: &Request,
    domain: &str,
    entrance: &Entrance,
    is_outside: bool,
) -> Option<DomainTarget> {
    let host = host_name(host_of(request.headers())?);

    // A device's key for the models must not reach an agent, whatever host the request names.
    if Entrance::is_panel_host(&host, domain) || has_model_key(request) {
        return if is_outside {
            None
        } else if is_model_request(request) {
            Some(DomainTarget::Models)
        } else {
            Some(DomainTarget::Panel)
        };
    }

    let agent = entrance.owner_of(&host)?;
    let site = entrance
        .sites
        .get(agent)
        .filter(|site| site.is_on_internet || !is_outside)?;
    let port = site.tcp_port.map_or(AgentPort::Http, AgentPort::Tcp);
    Some(DomainTarget::Agent(agent.clone(), port))
}

/// Returns the URL of a request with HTTPS; `None` unless its host is a name under `domain`.
fn secure_url(request: &Request, domain: &str) -> Option<String> {
    let host = host_name(host_of(request.headers())?);
    let (label, parent) = host.split_once('.')?;
    let path = request.uri().path_and_query()?.as_str();

    let is_label = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
    (parent == domain && is_label && path.starts_with('/')).then(|| format!("https://{host}{path}"))
}

#[cfg(test)]
mod tests {
    use axum::body::Body;
    use covey_node_logic::outbox::Site;

    use super::{super::headers::is_from_another_site, *};

    #[test]
    fn outsider_reaches_only_the_sites_that_are_on_the_internet() {
        let [blog, wiki, notes] = ["blog", "wiki", "notes"].map(|name| Name::new(name).unwrap());
        let mut entrance = Entrance::default();
        entrance.hosts.insert("*.a.org".to_owned(), blog.clone());
        entrance.hosts.insert("notes.a.org".to_owned(), notes);
        for (name, tcp_port) in [(&blog, None), (&wiki, Some(8_989))] {
            let host = format!("{name}.a.org");
            entrance.add_site(name.clone(), Site { host, tcp_port, is_on_internet: *name == blog });
        }
        let targets = |host: &str, path: &str| {
            [false, true]
                .map(|is_outside| target_of(&get(host, path), "a.org", &entrance, is_outside))
        };
        let blog = || Some(DomainTarget::Agent(blog.clone(), AgentPort::Http));
        let wiki = Some(DomainTarget::Agent(wiki, AgentPort::Tcp(8_989)));

        assert_eq!(targets("blog.a.org", "/v1/models"), [blog(), blog()]);
        assert_eq!(targets("wiki.a.org", "/"), [wiki, None]);
        assert_eq!(targets("Covey.a.org.:443", "/"), [Some(DomainTarget::Panel), None]);
        assert_eq!(targets("covey.a.org", "/v1/models"), [Some(DomainTarget::Models), None]);
        for host in ["notes.a.org", "blog.local", "blog.localhost", "10.0.0.200", "b.org"] {
            assert_eq!(targets(host, "/"), [None, None], "{host}");
        }
    }

    #[test]
    fn rebound_name_reaches_neither_a_site_nor_the_panel() {
        let mut entrance = Entrance::default();
        let site = Site { host: "wiki.a.org".to_owned(), tcp_port: None, is_on_internet: true };
        entrance.add_site(Name::new("wiki").unwrap(), site);

        for host in ["wiki.b.org", "wiki.a.org.b.org", "covey.a.org.b.org", "x.covey.a.org", ""] {
            assert_eq!(target_of(&get(host, "/"), "a.org", &entrance, false), None, "{host}");
        }
    }

    #[test]
    fn page_of_a_sibling_site_is_foreign() {
        let is_foreign = |name: &'static str, value: &'static str| {
            let mut request = get("wiki.a.org", "/");
            request.headers_mut().insert(name, HeaderValue::from_static(value));
            is_from_another_site(request.method(), request.headers())
        };

        assert!(!is_foreign("origin", "https://wiki.a.org"));
        assert!(is_foreign("origin", "https://blog.a.org"));
        assert!(is_foreign("origin", "https://wiki.a.org:8443"));
        assert!(is_foreign("sec-fetch-site", "same-site"));
    }

    #[test]
    fn redirect_stays_under_the_domain() {
        let url = |host: &str| secure_url(&get(host, "/a?b=c"), "a.org");

        assert_eq!(url("Wiki.a.org:80").unwrap(), "https://wiki.a.org/a?b=c");
        for host in ["b.org", "b.org/.a.org", "b/.a.org", "wiki.a.org.b.org", "10.0.0.200"] {
            assert_eq!(url(host), None, "{host}");
        }
    }

    fn get(host: &str, path: &str) -> Request {
        Request::get(path).header("host", host).body(Body::empty()).unwrap()
    }
}
