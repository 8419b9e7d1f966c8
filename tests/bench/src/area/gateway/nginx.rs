//! nginx as a proxy in front of a service.

use std::{fs, process::Command};

use crate::{error::BenchError, peer::PeerServer, site::Site};

/// Settings that make nginx do the same work as the gateway: connections stay open, bodies are streamed
/// instead of stored, and the service learns about the client.
const SETTINGS: &str = r#"
daemon off;
worker_processes auto;
pid nginx.pid;
events { worker_connections 4096; }
http {
    access_log off;
    client_max_body_size 0;
    keepalive_requests 1000000000;
    client_body_temp_path tmp;
    proxy_temp_path tmp;
    fastcgi_temp_path tmp;
    uwsgi_temp_path tmp;
    scgi_temp_path tmp;
    upstream service {
        server 127.0.0.1:TO;
        keepalive 128;
        keepalive_requests 1000000000;
    }
    server {
        listen 127.0.0.1:FROM;
        location / {
            proxy_pass http://service;
            proxy_http_version 1.1;
            proxy_set_header Connection "";
            proxy_set_header Host $http_host;
            proxy_set_header X-Forwarded-Host $http_host;
            proxy_set_header X-Forwarded-For $remote_addr;
            proxy_set_header X-Forwarded-Proto $scheme;
            proxy_request_buffering off;
            proxy_max_temp_file_size 0;
        }
    }
}
"#;

/// Starts nginx on the port `from`, as a proxy for the service on the port `to`. Returns `None` if
/// nginx is not installed.
pub(super) fn start(site: &Site, from: u16, to: u16) -> Result<Option<PeerServer>, BenchError> {
    let folder = site.path().join("nginx");
    let settings = SETTINGS
        .replace("FROM", &from.to_string())
        .replace("TO", &to.to_string());
    fs::create_dir(&folder)
        .and_then(|()| fs::write(folder.join("nginx.conf"), settings))
        .map_err(BenchError::io("write the settings of nginx"))?;
    let mut nginx = Command::new("/usr/sbin/nginx");
    PeerServer::start(nginx.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(folder))
}
