//! Virtual addresses, the domain and the choices for each service, into a backup and back.
//!
//! An address that cannot be restored, as in another network, is a note and no error. A restore
//! never opens a service to the internet, because it may bring back an old version or password.

use std::net::Ipv4Addr;

use covey_node::{
    base::requests::AskError,
    control::{Control, step},
};
use covey_node_logic::{
    Command, Node,
    node::DomainCommand,
    records::{ServiceAccess, SharedKey},
};
use covey_types::{Name, address::AddressUse};

use super::state::{self, is_unwritten};
use crate::manifest::{ClusterManifest, SavedDomain, SavedReach};

/// Adds the cluster's address and its domain to a manifest.
pub(super) fn save_cluster(node: &Node, manifest: &mut ClusterManifest) {
    manifest.address = node.virtual_ip(&AddressUse::Cluster);

    let Some(settings) = node.domain_settings() else { return };
    match node.domain_access() {
        Some(access) => manifest.domain = Some(SavedDomain { settings, access }),
        None => manifest.gaps.push(format!(
            "The domain {} is missing, because this computer doesn't have its token yet. Switch \
             your other admins on, and back up again.",
            settings.name
        )),
    }
}

/// Returns the lines of a plan about the cluster's address and its domain.
pub(super) fn describe_cluster(manifest: &ClusterManifest) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(ip) = manifest.address {
        lines.push(format!(
            "The cluster gets the address {ip} back, unless you have set one here. The address is \
             left out if it's in use, or belongs to another subnet."
        ));
    }
    if let Some(SavedDomain { settings, .. }) = &manifest.domain {
        lines.push(format!(
            "The domain {} comes back with your DNS provider's token, unless you have set one \
             here. Covey then asks {} for a new certificate.",
            settings.name, settings.acme_url
        ));
    }
    lines
}

/// Returns the lines of a plan about the address of an agent.
pub(crate) fn describe_agent(name: &Name, reach: SavedReach) -> Vec<String> {
    let address = reach.address.map(|ip| {
        format!("It gets the address {ip} back, unless that is in use or in another subnet.")
    });
    let internet = reach.access.is_on_internet.then(|| internet_note(name));
    address.into_iter().chain(internet).collect()
}

/// Restores the cluster's address and its domain, unless a person has set or removed them here.
/// Returns sentences about the result.
pub(crate) async fn restore_cluster(
    control: &Control,
    manifest: &ClusterManifest,
) -> Result<Vec<String>, AskError> {
    let node = control.node();
    let mut notes = Vec::new();

    if let Some(ip) = manifest.address {
        if is_unwritten(node, SharedKey::Address(AddressUse::Cluster)).await? {
            notes.push(set_address(control, None, ip).await);
        } else if node.read(|node| node.virtual_ip(&AddressUse::Cluster)).await? != Some(ip) {
            notes.push(format!("The address {ip} was not restored: you have changed it here."));
        }
    }

    if let Some(SavedDomain { settings, access }) = manifest.domain.clone() {
        let name = settings.name.clone();
        if is_unwritten(node, SharedKey::DomainConfig).await? {
            let command = DomainCommand::Configure { settings, access };
            node.execute(Command::Domain(Box::new(command))).await?;
            notes.push(format!(
                "The domain {name} is back. `covey address` shows when it has a new certificate; \
                 then pair your phones again."
            ));
        } else if node
            .read(Node::domain_settings)
            .await?
            .is_none_or(|it| it.name != name)
        {
            notes.push(format!("The domain {name} was not restored: you have changed it here."));
        }
    }
    Ok(notes)
}

/// Gives a restored agent the address and the port that it lacks. Returns sentences about the
/// result.
pub(crate) async fn restore_agent(
    control: &Control,
    name: &Name,
    reach: SavedReach,
) -> Result<Vec<String>, AskError> {
    let node = control.node();
    let agent = name.clone();
    let current = node.read(move |node| state::reach(node, &agent)).await?;
    let mut notes = Vec::new();

    if let (Some(ip), None) = (reach.address, current.address) {
        notes.push(set_address(control, Some(name), ip).await);
    }
    if reach.access.port.is_some() && current.access == ServiceAccess::default() {
        let access = ServiceAccess { is_on_internet: false, ..reach.access };
        node.execute(Command::SetServiceAccess { name: name.clone(), access })
            .await?;
    }
    if reach.access.is_on_internet && !current.access.is_on_internet {
        notes.push(internet_note(name));
    }
    Ok(notes)
}

/// Sets an address with the checks of `covey address set`, and returns the result as sentences.
async fn set_address(control: &Control, stack: Option<&Name>, ip: Ipv4Addr) -> String {
    let owner = stack.map_or("the cluster", Name::as_str);
    let option = stack.map(|name| format!(" --stack {name}")).unwrap_or_default();

    match step::set_address(control, stack.cloned(), ip).await {
        Ok(()) => format!(
            "The address of {owner} is {ip} again. A new computer has to allow it first: `covey \
             address` shows how."
        ),
        Err(reason) => format!(
            "The address {ip} of {owner} was not restored. {reason} To set one, run `covey address \
             set IP{option}`."
        ),
    }
}

fn internet_note(name: &Name) -> String {
    format!(
        "{name} was open to the internet, and a restore doesn't open it again. Check that it's up \
         to date, then run `covey address service {name} --internet`."
    )
}
