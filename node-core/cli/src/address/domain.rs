//! Sets and removes the domain, and waits for its certificate.

use std::{fs, path::Path, time::Duration};

use covey_domain::{ListDnsProviders, RemoveDomain, RenewDomain, SetDomain};
use covey_node::control::GetAddressStatus;
use covey_os::clock;
use covey_types::{
    Wall,
    domain::{DomainName, DomainState, DomainView},
};
use tokio::time::{Instant, sleep};

use super::{overview, provider};
use crate::{CliError, CliResult, args::DomainArgs, client::Client, out::Out};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Time after which the node gives up an attempt. Some providers publish a record very slowly.
const CERTIFICATE_TIMEOUT: Duration = Duration::from_mins(45);

/// Sets the domain, and waits for its certificate.
pub(super) async fn set(client: &Client, out: &Out, args: DomainArgs) -> CliResult<()> {
    // Mistakes in the arguments are found before the user has to enter a secret.
    let name =
        DomainName::from_input(&args.domain).map_err(|error| CliError::Usage(error.to_string()))?;
    let providers = client.request(&ListDnsProviders {}).await?;
    let provider = provider::find(&providers, &args.provider)?;
    let options = provider::check_options(provider, args.options)?;
    let acme_root = args.acme_root.as_deref().map(read_root).transpose()?;

    if !provider.is_tested {
        out.note(&format!(
            "Covey hasn't been tested with a real account at {}, so this may not work.",
            provider.name
        ));
    }

    let mut acme_url = args.acme_url;
    if acme_url.is_none()
        && let Some(present) = client.request(&GetAddressStatus {}).await?.domain
        && present.acme_url != SetDomain::DEFAULT_ACME_URL
    {
        out.note(&format!(
            "Your authority stays. For Let's Encrypt: --acme-url {}",
            SetDomain::DEFAULT_ACME_URL
        ));
        acme_url = Some(present.acme_url);
    }
    out.note(&terms(&name, acme_url.as_deref()));

    let request = SetDomain {
        domain: name.to_string(),
        provider: provider.id.clone(),
        options,
        secrets: provider::read_secrets(out, provider).await?,
        acme_url,
        acme_root,
    };
    let view = client.request(&request).await?;
    await_certificate(client, out, view).await.map(drop)
}

pub(super) async fn renew(client: &Client, out: &Out) -> CliResult<()> {
    let view = client.request(&RenewDomain {}).await?;
    let view = await_certificate(client, out, view).await?;

    out.result(&view, || overview::certificate(&view, clock::wall()));
    Ok(())
}

pub(super) async fn remove(client: &Client, out: &Out, yes: bool) -> CliResult<()> {
    let Some(view) = client.request(&GetAddressStatus {}).await?.domain else {
        return Err(CliError::Failed("your cluster has no domain".to_owned()));
    };

    let question = format!("Stop using the names under {}, also on paired phones?", view.name);
    out.require_consent(yes, &question)?;

    let text = format!(
        "Removed {name} and its certificate. `covey ls` shows where your services are now.\n\
         At your DNS provider, you can delete the token and the record *.{name}.",
        name = view.name
    );
    client.change(out, &RemoveDomain {}, &text).await
}

fn read_root(path: &Path) -> CliResult<String> {
    fs::read_to_string(path)
        .map_err(|error| CliError::Usage(format!("cannot read {}: {error}", path.display())))
}

fn terms(name: &DomainName, acme_url: Option<&str>) -> String {
    match acme_url {
        Some(url) => format!("By continuing, you accept the terms of the authority at {url}."),
        None => format!(
            "By continuing, you accept the terms of Let's Encrypt: https://letsencrypt.org/repository/\n\
             The name *.{name} becomes public, but the names of your services don't."
        ),
    }
}

/// Waits for the end of the attempt that `view` has announced.
async fn await_certificate(
    client: &Client,
    out: &Out,
    mut view: DomainView,
) -> CliResult<DomainView> {
    out.note(&format!(
        "getting a certificate for *.{}, which can take several minutes; Covey continues if you \
         press Ctrl-C …",
        view.name
    ));

    let deadline = Instant::now() + CERTIFICATE_TIMEOUT;
    while !is_certified(&view, clock::wall())? {
        if Instant::now() >= deadline {
            let text =
                "no certificate yet; Covey keeps trying, and `covey address` shows the result";
            return Err(CliError::TimedOut(text.to_owned()));
        }

        sleep(POLL_INTERVAL).await;
        let current = client.request(&GetAddressStatus {}).await?.domain;
        view = current
            .filter(|current| current.name == view.name)
            .ok_or_else(|| CliError::Failed("the domain was changed or removed".to_owned()))?;
    }

    Ok(view)
}

/// Returns `false` while it makes sense to wait, and the reason if the attempt has failed.
pub(super) fn is_certified(view: &DomainView, now: Wall) -> CliResult<bool> {
    match view.state {
        DomainState::Ready => Ok(true),
        DomainState::Requesting if view.issuers.is_empty() => {
            Err(CliError::Failed(overview::NO_ISSUER.to_owned()))
        }
        DomainState::Requesting => Ok(false),
        DomainState::Failed => {
            let state = overview::certificate(view, now);
            Err(CliError::Failed(format!("{state}\n{}", overview::AFTER_FAILURE)))
        }
    }
}
