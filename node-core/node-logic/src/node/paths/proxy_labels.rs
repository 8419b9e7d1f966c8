//! Routes that services declare for Traefik, caddy-docker-proxy and nginx-proxy.

use std::net::{Ipv4Addr, SocketAddr};

use covey_types::agent::{BindingProtocol, Port, ProjectService};

/// Route in the labels or the environment of a service.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct DeclaredRoute<'a> {
    /// Image of the proxy that reads the declaration, without registry, owner and tag.
    image: &'static str,
    pub(super) is_https: bool,
    pub(super) host: &'a str,
    /// Path to which the route is limited.
    pub(super) prefix: Option<&'a str>,
}

impl<'a> DeclaredRoute<'a> {
    /// Returns one route of a service. HTTPS comes first, because HTTP often only redirects to it.
    pub(super) fn of(service: &'a ProjectService) -> Option<Self> {
        let labelled = service.labels.iter().filter_map(|(key, value)| {
            Self::traefik(service, key, value).or_else(|| Self::caddy(key, value))
        });
        labelled
            .chain(Self::nginx(service))
            .filter(Self::is_literal)
            .min_by_key(|route| (route.prefix.is_some(), !route.is_https))
    }

    /// Returns `true` if `service` is a proxy that reads this kind of declaration.
    pub(super) fn is_read_by(&self, service: &ProjectService) -> bool {
        let name = service.image.rsplit('/').next().unwrap_or_default();
        name.split([':', '@']).next() == Some(self.image)
    }

    /// Returns the address of the route on the computer of `proxy`.
    pub(super) fn address(&self, proxy: Option<&ProjectService>) -> SocketAddr {
        let standard = if self.is_https { Port::WEB_HTTPS } else { Port::WEB_HTTP };
        let binding = proxy.into_iter().flat_map(|it| &it.bindings).find(|it| {
            it.takes(standard) || (it.protocol == BindingProtocol::Tcp && it.target == standard)
        });

        let ip = binding.and_then(|it| it.address).filter(|ip| !ip.is_unspecified());
        let number = binding.and_then(|it| it.number).unwrap_or(standard);
        SocketAddr::new(ip.unwrap_or(Ipv4Addr::LOCALHOST.into()), number)
    }

    fn traefik(service: &ProjectService, key: &str, rule: &'a str) -> Option<Self> {
        let router = key.strip_suffix(".rule")?;
        let is_disabled = service.labels.get("traefik.enable").is_some_and(|it| it == "false");
        if !router.starts_with("traefik.http.routers.") || is_disabled {
            return None;
        }

        // An entry point can have TLS for all its routers, which only its usual name reveals.
        let is_https = service.labels.iter().any(|(key, value)| {
            let option = key.strip_prefix(router).unwrap_or_default().to_ascii_lowercase();
            let is_secure =
                value.replace("insecure", "").contains("secure") || value.contains("https");
            (option.starts_with(".tls") && value != "false")
                || (option == ".entrypoints" && is_secure)
        });
        let argument = |matcher: &str| {
            let (before, after) = rule.split_once(matcher)?;
            after.split(['`', '"']).nth(1).filter(|_| !before.ends_with('!'))
        };

        let prefix = argument("PathPrefix(");
        Some(Self { image: "traefik", is_https, host: argument("Host(")?, prefix })
    }

    fn caddy(key: &str, sites: &'a str) -> Option<Self> {
        if key.trim_end_matches(|c: char| c == '_' || c.is_ascii_digit()) != "caddy" {
            return None;
        }

        let site = sites.trim().split([',', ' ']).next()?;
        let is_https = !site.starts_with("http://") && !site.ends_with(":80");
        let host = site
            .rsplit("://")
            .next()?
            .trim_end_matches(":80")
            .trim_end_matches(":443");
        Some(Self { image: "caddy-docker-proxy", is_https, host, prefix: None })
    }

    fn nginx(service: &'a ProjectService) -> Option<Self> {
        let env = &service.env;
        Some(Self {
            image: "nginx-proxy",
            is_https: env.contains_key("LETSENCRYPT_HOST") || env.contains_key("CERT_NAME"),
            host: env.get("VIRTUAL_HOST")?.split(',').next()?.trim(),
            prefix: env.get("VIRTUAL_PATH").map(String::as_str),
        })
    }

    /// Returns `false` for wildcards, templates, and anything else that cannot be in a request.
    fn is_literal(&self) -> bool {
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        let is_path =
            |path: &str| path.starts_with('/') && path.chars().all(|c| c == '/' || is_plain(c));
        !self.host.is_empty() && self.host.chars().all(is_plain) && self.prefix.is_none_or(is_path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declarations_of_each_proxy_give_a_url() {
        let cases = [
            ("ROUTER.rule=Host(`a.lan`) || Host(`b.lan`)", "http://a.lan"),
            ("ROUTER.rule=Host(`a.lan`) && PathPrefix(`/git`)", "http://a.lan/git"),
            ("ROUTER.rule=Host(`a.lan`) && !PathPrefix(`/admin`)", "http://a.lan"),
            ("ROUTER.rule=Host(`a.lan`);ROUTER.entryPoints=websecure", "https://a.lan"),
            ("ROUTER.rule=Host(`a`);ROUTER2.rule=Host(`b`);ROUTER2.tls=true", "https://b"),
            ("ROUTER.rule=Host(`a.lan`);traefik.enable=false", ""),
            ("traefik.tcp.routers.db.rule=HostSNI(`a.lan`)", ""),
            ("caddy_1=a.lan, b.lan;caddy_1.reverse_proxy=app", "https://a.lan"),
            ("caddy=http://a.lan", "http://a.lan"),
            ("caddy=*.lan", ""),
            ("VIRTUAL_HOST=a.lan,b.lan", "http://a.lan"),
            ("VIRTUAL_HOST=a.lan\r\nCookie: x", ""),
        ];

        for (text, expected) in cases {
            let mut service = ProjectService::default();
            for pair in text.replace("ROUTER", "traefik.http.routers.app").split(';') {
                let (key, value) = pair.split_once('=').unwrap();
                service.labels.insert(key.to_owned(), value.to_owned());
            }
            service.env = service.labels.clone();

            let url = DeclaredRoute::of(&service).map(|route| {
                let scheme = if route.is_https { "https" } else { "http" };
                format!("{scheme}://{}{}", route.host, route.prefix.unwrap_or_default())
            });
            assert_eq!(url.unwrap_or_default(), expected, "{text}");
        }
    }
}
