//! Implements `covey https` and `covey device`.
//!
//! The cluster can be its own certificate authority, which messages call the "certificate of the
//! cluster". A phone or another device installs that certificate once, and is then paired through
//! a one-time link. Users can also add certificates that they have obtained elsewhere.

use std::{
    fs,
    io::{self, IsTerminal as _},
    path::PathBuf,
};

use covey_node::{
    control::{
        AddCertificate, CreateAuthority, DeviceLink, DeviceView, GetHttps, HttpsView, ListDevices,
        NamePerson, OwnCertificateView, PairDevice, RemoveAuthority, RevokeDevice,
    },
    https::DeviceRole,
};
use covey_os::clock;
use covey_types::{Name, secret::SecretValue};
use qrcodegen::{QrCode, QrCodeEcc};

use super::{
    CliError, CliResult,
    args::{DeviceVerb, HttpsVerb},
    client::Client,
    out::{Out, table},
    text,
};

pub(super) async fn run(client: &Client, out: &Out, verb: Option<HttpsVerb>) -> CliResult<()> {
    match verb {
        None => client.show(out, &GetHttps {}, describe).await,
        Some(HttpsVerb::On { domains, replace }) => {
            client
                .show(out, &CreateAuthority { domains, replace }, describe)
                .await
        }
        Some(HttpsVerb::Off { yes }) => {
            let question = "All devices will have to install a new certificate. Remove this one?";
            let is_confirmed = yes || (io::stdin().is_terminal() && out.confirm(question));
            if !is_confirmed {
                return Err(CliError::Failed("nothing was removed; --yes confirms".to_owned()));
            }

            let text = "removed the certificate of the cluster; remove it from your devices too";
            client.change(out, &RemoveAuthority {}, text).await
        }
        Some(HttpsVerb::Export) => {
            let Some(authority) = client.request(&GetHttps {}).await?.authority else {
                let text = "the cluster has no certificate; create one with `covey https on`";
                return Err(CliError::Failed(text.to_owned()));
            };

            out.result(&authority, || authority.pem.trim_end().to_owned());
            Ok(())
        }
        Some(HttpsVerb::Add { files }) => {
            client
                .show(out, &AddCertificate { pem: read_pem(&files)? }, describe_user_certificate)
                .await
        }
    }
}

pub(super) async fn run_device(client: &Client, out: &Out, verb: DeviceVerb) -> CliResult<()> {
    match verb {
        DeviceVerb::Pair { name, role, person } => {
            client
                .show(out, &PairDevice { name, role: role.into(), person }, describe_link)
                .await
        }
        DeviceVerb::Person { device, name, none: _ } => {
            let text = text::person_named(name.as_deref(), device.as_str());
            client
                .change(out, &NamePerson { name, node: None, device: Some(device) }, &text)
                .await
        }
        DeviceVerb::Ls => {
            client
                .show(out, &ListDevices {}, |devices| device_table(devices))
                .await
        }
        DeviceVerb::Revoke { name } => {
            let request = RevokeDevice { name };
            client
                .show(out, &request, |reply| describe_revocation(&request.name, &reply.unconfirmed))
                .await
        }
    }
}

fn describe_link(pairing: &DeviceLink) -> String {
    let mut advice = "Open this link on the device within ten minutes; it works once.".to_owned();
    if pairing.needs_certificate {
        advice.push_str(" The device needs the certificate that `covey https` shows.");
    }
    format!("{advice}\n{}", with_qr_code(&pairing.link))
}

fn describe_revocation(name: &Name, unconfirmed: &[String]) -> String {
    if unconfirmed.is_empty() {
        return format!("revoked {name}");
    }

    format!(
        "revoked {name}, but not yet on {}\nA computer that is off or unreachable can still let \
         the device in, until it reconnects to this one. To check, run this command again.",
        unconfirmed.join(", ")
    )
}

/// Joins PEM files into one value, which is a secret because it includes the private key.
fn read_pem(files: &[PathBuf]) -> CliResult<SecretValue> {
    let mut texts = Vec::new();
    for path in files {
        let text = fs::read_to_string(path).map_err(|error| {
            CliError::Failed(format!("cannot read {}: {error}", path.display()))
        })?;
        texts.push(text);
    }

    SecretValue::new(texts.join("\n")).map_err(|error| CliError::Usage(error.to_string()))
}

fn describe(view: &HttpsView) -> String {
    let authority = match &view.authority {
        Some(authority) => format!(
            "Certificate of the cluster: {}, for names in {}\nInstall it on a device from:\n{}\n\
             Compare its SHA-256 fingerprint there:\n{}",
            authority.name,
            authority.domains.join(", "),
            with_qr_code(&authority.link),
            authority.fingerprint,
        ),
        None => "The cluster has no certificate. Create one: covey https on".to_owned(),
    };

    let mut parts = vec![authority];
    parts.extend(view.certificates.iter().map(describe_user_certificate));
    if !view.addresses.is_empty() {
        parts.push(view.addresses.join("\n"));
    }
    if !view.uncovered.is_empty() {
        parts.push(format!("Without a certificate here: {}", view.uncovered.join(", ")));
    }

    parts.join("\n\n")
}

/// Describes a certificate that the user has added with `covey https add`.
fn describe_user_certificate(certificate: &OwnCertificateView) -> String {
    let days = certificate.expires.since(clock::wall()).as_secs() / (24 * 60 * 60);
    let hosts = certificate.hosts.join(", ");
    format!("Your certificate for {hosts}: {days} days left, in the secret {}", certificate.secret)
}

fn device_table(devices: &[DeviceView]) -> String {
    if devices.is_empty() {
        return "No devices yet. Pair one: covey device pair phone".to_owned();
    }

    let mut rows = Vec::new();
    for device in devices {
        let role = match device.role {
            DeviceRole::Observer => "observer",
            DeviceRole::Responder => "responder",
            DeviceRole::Admin => "admin",
        };
        let paired = text::ago(clock::wall(), device.paired);
        let panel = match &device.fault {
            Some(fault) => format!("{} (pair it again: {fault})", device.url),
            None => device.url.clone(),
        };
        let person = text::or_dash(device.person.as_ref());
        rows.push(vec![device.name.to_string(), role.to_owned(), paired, person, panel]);
    }

    table(&["NAME", "ROLE", ">PAIRED", "PERSON", "PANEL"], &rows)
}

/// Returns `link`, preceded by its QR code if the output is a terminal.
fn with_qr_code(link: &str) -> String {
    match QrCode::encode_text(link, QrCodeEcc::Low) {
        Ok(code) if io::stdout().is_terminal() => format!("{}\n{link}", draw(&code)),
        _ => link.to_owned(),
    }
}

/// Draws a QR code, with two rows of its squares ("modules") in each line of text. The light
/// modules are filled in, which suits a dark terminal.
fn draw(code: &QrCode) -> String {
    /// Light modules around the code, which scanners require.
    const MARGIN: i32 = 4;

    let end = code.size() + MARGIN;
    let mut lines = Vec::new();
    for y in (-MARGIN..end).step_by(2) {
        let mut line = String::new();
        for x in -MARGIN..end {
            let is_upper_dark = code.get_module(x, y);
            let is_lower_dark = code.get_module(x, y + 1);
            line.push(match (is_upper_dark, is_lower_dark) {
                (false, false) => '█',
                (false, true) => '▀',
                (true, false) => '▄',
                (true, true) => ' ',
            });
        }
        lines.push(line);
    }

    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_has_its_margin_and_begins_with_a_finder_pattern() {
        let drawing = draw(&QrCode::encode_text("covey", QrCodeEcc::Low).unwrap());
        let lines: Vec<&str> = drawing.lines().collect();

        assert_eq!(lines.len(), 15);
        assert_eq!(lines[1], "█".repeat(29));
        assert!(lines[2].starts_with("████ ▄▄▄▄▄ █"), "{drawing}");
    }
}
