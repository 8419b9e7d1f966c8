//! Requests to a reverse proxy or a forwarded port on this computer.

use std::{io, net::SocketAddr, sync::Arc};

use covey_node_logic::{node::PathCheck, records::ReverseProxy};
use covey_runner::probe::get;
use covey_types::agent::probe::{ProbeAnswer, TIMEOUT};
use rustls::{
    ClientConfig, DigitallySignedStruct, SignatureScheme,
    client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    pki_types::{CertificateDer, ServerName, UnixTime},
};
use tokio::{net::TcpStream, time::timeout};
use tokio_rustls::{TlsConnector, client::TlsStream};

use super::tracker::PathOutcome;
use crate::{gateway::Gateway, https::crypto_provider};

/// Accepts every server. Proxies at home often sign their own certificates, and a probe neither
/// carries a secret nor leaves this computer.
#[derive(Debug)]
struct AnyCertificate;

/// Requests the route of `check`. After a refusal it only connects, because tools such as fail2ban
/// count the refusals in a proxy's log.
pub(super) async fn check(gateway: &Gateway, check: &PathCheck, was_refused: bool) -> PathOutcome {
    let path = &check.path;
    let Some(route) = &path.route else {
        return PathOutcome::Unknown;
    };
    let page = check.private_path.as_ref().unwrap_or(&route.path);

    let is_forwarded = route.proxy == ReverseProxy::Gateway;
    let answer = if is_forwarded && (was_refused || route.path.is_empty()) {
        let is_reached = Box::pin(gateway.reaches(&path.agent, path.address.port(), TIMEOUT)).await;
        if is_reached {
            ProbeAnswer::Listening
        } else {
            ProbeAnswer::Silence
        }
    } else if was_refused {
        match timeout(TIMEOUT, TcpStream::connect(path.address)).await {
            Ok(Ok(_stream)) => ProbeAnswer::Listening,
            Ok(Err(_)) | Err(_) => ProbeAnswer::Closed,
        }
    } else if route.is_https {
        Box::pin(get(connect_tls(path.address, route.host.clone()), &route.host, page)).await
    } else {
        get(TcpStream::connect(path.address), &route.host, page).await
    };

    if is_forwarded {
        judge_forwarding(answer)
    } else {
        PathOutcome::Answer(answer)
    }
}

/// Lets every answer pass that can only be the agent's. A refusal is kept, to end the requests.
fn judge_forwarding(answer: ProbeAnswer) -> PathOutcome {
    match answer {
        ProbeAnswer::Status(502..=504) | ProbeAnswer::Closed | ProbeAnswer::Silence => {
            PathOutcome::Ambiguous
        }
        ProbeAnswer::Status(401 | 403) | ProbeAnswer::CountedLogin => PathOutcome::Answer(answer),
        _ => PathOutcome::Answer(ProbeAnswer::Listening),
    }
}

async fn connect_tls(address: SocketAddr, host: String) -> io::Result<TlsStream<TcpStream>> {
    let name = ServerName::try_from(host).map_err(io::Error::other)?;
    let config = ClientConfig::builder_with_provider(Arc::new(crypto_provider()))
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AnyCertificate))
        .with_no_client_auth();

    let stream = TcpStream::connect(address).await?;
    TlsConnector::from(Arc::new(config)).connect(name, stream).await
}

impl ServerCertVerifier for AnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider()
            .signature_verification_algorithms
            .supported_schemes()
    }
}
