//! Commands about the cluster's domain and its wildcard certificate.
//!
//! A certificate can take many minutes, so the commands only request one. `address.status` shows
//! the result. No command returns a token or a key.

use std::{collections::BTreeMap, fmt::Display};

use covey_acme::{LETS_ENCRYPT, PROVIDERS, Provider};
use covey_node::{
    control::{ApiError, ApiResult, Control, ErrorCode},
    requests_with,
};
use covey_node_logic::{Command, Node, node::DomainCommand};
use covey_types::{
    domain::{DomainAccess, DomainName, DomainSettings, DomainView},
    secret::SecretValue,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::record::{DomainCheck, RecordMonitor};

covey_node::commands! {
    "domain.providers" providers: ListDnsProviders => Vec<DnsProviderView>,
        Observer Read "List DNS providers" "List the DNS providers through which Covey can get a \
        certificate." ["acme", "cloudflare", "domain"];
    "domain.set" set: SetDomain => DomainView,
        Admin T0 "Use your own domain" "Give services names under your domain, with a certificate \
        that every browser trusts." ["https", "acme", "letsencrypt", "dns", "token"];
    "domain.renew" renew: RenewDomain => DomainView,
        Admin T0 "Renew the domain's certificate" "Request a new certificate now."
        ["https", "acme", "retry", "expired"];
    "domain.check" check: CheckDomain => DomainCheck,
        Observer Read "Check the DNS record" "Check that names under your domain point to the \
        cluster's address." ["dns", "wildcard", "rebind", "router"];
    "domain.remove" remove: RemoveDomain => (),
        Admin T1 "Remove the domain" "Stop serving names under your domain, and delete its token \
        and certificate." ["https", "acme", "off"];
}

requests_with! {
    {}
    /// Lists the supported DNS providers.
    ListDnsProviders
    /// Requests a new certificate at once.
    RenewDomain
    /// Looks up the wildcard record of the domain; takes up to eight seconds.
    CheckDomain
    /// Removes the domain, the token and the certificate. The user's DNS record stays.
    RemoveDomain
}

/// Sets or changes the domain, accepts the terms of the certificate authority, and requests a
/// certificate. An existing certificate and its names stay in use until that has succeeded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetDomain {
    pub domain: String,
    /// Id of the DNS provider.
    pub provider: String,
    /// Values of the provider's fields that are not secret.
    pub options: BTreeMap<String, String>,
    /// Values of the provider's secret fields.
    pub secrets: BTreeMap<String, SecretValue>,
    /// ACME directory; `None` for Let's Encrypt.
    pub acme_url: Option<String>,
    /// Root certificates for `acme_url` in PEM; `None` keeps those that are stored for this URL,
    /// or else uses those of the system.
    pub acme_root: Option<String>,
}

impl SetDomain {
    /// ACME directory of Let's Encrypt.
    pub const DEFAULT_ACME_URL: &str = LETS_ENCRYPT;
}

/// Supported DNS provider.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DnsProviderView {
    pub id: String,
    pub name: String,
    /// `true` if Covey was tried with a real server of this kind.
    pub is_tested: bool,
    pub fields: Vec<DnsFieldView>,
}

/// Setting that a DNS provider needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DnsFieldView {
    pub key: String,
    pub label: String,
    pub is_secret: bool,
    /// Default value; `None` if the field is required.
    pub default: Option<String>,
}

impl DnsProviderView {
    fn new(provider: &Provider) -> Self {
        let fields = provider.fields.iter().map(|field| DnsFieldView {
            key: field.key.to_owned(),
            label: field.label.to_owned(),
            is_secret: field.is_secret,
            default: field.default.map(str::to_owned),
        });
        Self {
            id: provider.id.to_owned(),
            name: provider.name.to_owned(),
            is_tested: provider.is_tested(),
            fields: fields.collect(),
        }
    }
}

async fn providers(_: &Control, _: ListDnsProviders) -> ApiResult<Vec<DnsProviderView>> {
    Ok(PROVIDERS.iter().map(DnsProviderView::new).collect())
}

async fn set(control: &Control, request: SetDomain) -> ApiResult<DomainView> {
    let SetDomain { domain, provider, options, secrets, acme_url, acme_root } = request;
    let name = DomainName::from_input(&domain).map_err(bad_arguments)?;
    let acme_url = acme_url.unwrap_or_else(|| LETS_ENCRYPT.to_owned());
    let present = control.node().read(Node::domain_settings).await?;
    let acme_root = acme_root.or_else(|| stored_root(present?, &acme_url));
    let settings = DomainSettings { name, provider, options, acme_url, acme_root };

    let Some(account_key) = covey_acme::new_account_key() else {
        let reason = "the system provides no random numbers for a key".to_owned();
        return Err(ErrorCode::Unavailable { reason }.into());
    };
    let access = DomainAccess { secrets, account_key };

    Provider::check(&settings, &access).map_err(bad_arguments)?;
    covey_acme::check_authority(&settings).map_err(bad_arguments)?;
    request_certificate(control, DomainCommand::Configure { settings, access }).await
}

async fn renew(control: &Control, _: RenewDomain) -> ApiResult<DomainView> {
    current_settings(control).await?;
    request_certificate(control, DomainCommand::Renew).await
}

async fn remove(control: &Control, _: RemoveDomain) -> ApiResult<()> {
    current_settings(control).await?;
    control
        .execute(Command::Domain(Box::new(DomainCommand::Remove)))
        .await?;
    control.node().renew_certificates().await;
    Ok(())
}

async fn check(control: &Control, _: CheckDomain) -> ApiResult<DomainCheck> {
    let settings = current_settings(control).await?;
    Ok(control.state::<RecordMonitor>()?.check(&settings).await?)
}

async fn request_certificate(control: &Control, command: DomainCommand) -> ApiResult<DomainView> {
    if control.node().read(Node::possible_domain_issuers).await?.is_empty() {
        let reason = "only an admin that runs Linux can get a certificate, and none is online";
        return Err(ErrorCode::Unavailable { reason: reason.to_owned() }.into());
    }

    control.execute(Command::Domain(Box::new(command))).await?;
    control.node().read(Node::domain_view).await?.ok_or_else(no_domain)
}

async fn current_settings(control: &Control) -> ApiResult<DomainSettings> {
    control
        .node()
        .read(Node::domain_settings)
        .await?
        .ok_or_else(no_domain)
}

/// Returns the root certificates of `settings`, which vouch for no other authority.
fn stored_root(settings: DomainSettings, acme_url: &str) -> Option<String> {
    settings.acme_root.filter(|_| settings.acme_url == acme_url)
}

fn no_domain() -> ApiError {
    bad_arguments("the cluster has no domain; set one with `covey address domain`")
}

fn bad_arguments(reason: impl Display) -> ApiError {
    ErrorCode::BadArguments { reason: reason.to_string() }.into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_kept_only_for_its_authority() {
        let settings = DomainSettings {
            name: DomainName::new("a.org").unwrap(),
            provider: String::new(),
            options: BTreeMap::new(),
            acme_url: "https://ca/".to_owned(),
            acme_root: Some("PEM".to_owned()),
        };

        assert_eq!(stored_root(settings.clone(), "https://ca/").as_deref(), Some("PEM"));
        assert_eq!(stored_root(settings, LETS_ENCRYPT), None);
    }
}
