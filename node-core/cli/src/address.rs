//! Implements `covey address`: IP addresses that fail over, and names under the user's domain.
//!
//! The set-up takes several steps, on several computers and at the DNS provider. So each output
//! ends with the next step.

mod domain;
mod overview;
mod provider;
#[cfg(test)]
mod tests;

use std::net::Ipv4Addr;

use covey_domain::{CheckDomain, ListDnsProviders, RecordState};
use covey_node::control::{GetAddressStatus, RemoveAddress, SetAddress, SetServiceAddress};
use covey_os::clock;
use covey_types::Name;

use super::{
    CliError, CliResult,
    args::AddressVerb,
    client::{Client, PROBE_TIMEOUT},
    node,
    out::Out,
};

pub(super) async fn run(client: &Client, out: &Out, verb: Option<AddressVerb>) -> CliResult<()> {
    match verb {
        None => show(client, out).await,
        Some(AddressVerb::Set { ip, stack }) => set(client, out, ip, stack).await,
        Some(AddressVerb::Rm { stack }) => remove(client, out, stack).await,
        Some(AddressVerb::Providers) => {
            client
                .show(out, &ListDnsProviders {}, |providers| provider::list(providers))
                .await
        }
        Some(AddressVerb::Domain(args)) => {
            domain::set(client, out, args).await?;
            show(client, out).await
        }
        Some(AddressVerb::Check) => check_record(client, out).await,
        Some(AddressVerb::Renew) => domain::renew(client, out).await,
        Some(AddressVerb::RemoveDomain { yes }) => domain::remove(client, out, yes).await,
        Some(AddressVerb::Service { name, internet, no_internet, port }) => {
            let internet = (internet || no_internet).then_some(internet);
            service(client, out, &SetServiceAddress { name, internet, port }).await
        }
    }
}

async fn show(client: &Client, out: &Out) -> CliResult<()> {
    let names = node::names_for(client, out).await?;
    client
        .show(out, &GetAddressStatus {}, |status| overview::text(status, &names, clock::wall()))
        .await
}

async fn set(client: &Client, out: &Out, ip: Ipv4Addr, stack: Option<Name>) -> CliResult<()> {
    let before = client.request(&GetAddressStatus {}).await?;
    let replaced = before.addresses.iter().find(|old| old.stack == stack && old.ip != ip);

    out.note(&format!("checking that no device uses {ip} …"));
    let request = SetAddress { ip: ip.to_string(), stack };
    client.request_within(&request, PROBE_TIMEOUT).await?;

    if let Some(old) = replaced {
        out.note(&format!(
            "{} no longer works. Update the DNS records, router settings and devices that use it.",
            old.ip
        ));
    }
    show(client, out).await
}

async fn remove(client: &Client, out: &Out, stack: Option<Name>) -> CliResult<()> {
    let status = client.request(&GetAddressStatus {}).await?;
    let Some(address) = status.addresses.iter().find(|address| address.stack == stack) else {
        let owner = stack.as_ref().map_or("your cluster", Name::as_str);
        return Err(CliError::Failed(format!(
            "{owner} has no address; `covey address` lists the addresses"
        )));
    };

    client
        .show(out, &RemoveAddress { stack }, |_| overview::removal(address, status.domain.as_ref()))
        .await
}

async fn check_record(client: &Client, out: &Out) -> CliResult<()> {
    let check = client.request_within(&CheckDomain {}, PROBE_TIMEOUT).await?;
    let is_correct = check.state == RecordState::Correct;
    let next_step = match check.state {
        RecordState::Correct => overview::PAIR_PHONE,
        _ => "To check again, run `covey address check`.",
    };

    out.result(&check, || format!("{}\n{next_step}", check.text));
    if is_correct { Ok(()) } else { Err(CliError::UNHEALTHY) }
}

/// Changes how a service is reached. A request without a change only shows it, which needs no admin.
async fn service(client: &Client, out: &Out, request: &SetServiceAddress) -> CliResult<()> {
    let status = client.request(&GetAddressStatus {}).await?;
    if request.internet.is_some() || request.port.is_some() {
        return client
            .show(out, request, |service| overview::service(service, &status))
            .await;
    }

    let name = &request.name;
    let Some(service) = status.services.iter().find(|service| service.name == *name) else {
        return Err(CliError::Failed(format!(
            "{name} has no address that fails over; `covey address` lists the services that have one"
        )));
    };
    out.result(service, || overview::service(service, &status));
    Ok(())
}
