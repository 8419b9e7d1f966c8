//! Home networks of a node, and portable computers that are away from them.
//!
//! A laptop must not offer its agents to the other guests of a café, so agents are served only to
//! *home networks*. A network becomes a home if the node was created or paired there, if a person
//! marks it, or if the node meets another member there and at least one of the two is not portable.
//!
//! A portable computer is *away* from the moment it joins another network until it is back in a
//! home network. While it has no network at all, it keeps its last state. All of this is stored in
//! the node's profile, as `Whereabouts`.

use covey_types::{agent::Port, alert::Subject, ids::NodeId, network::NetworkId};

use crate::{
    node::{NetworkView, Node},
    outbox::{CommandError, Effect, StoreRecord},
    problems::{ProblemKind, ProblemView, Remedy},
    records::Whereabouts,
    supervision::{desired_state, summary_of},
};

/// Location of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Location {
    Home,
    Foreign,
    /// No network, or the subnet of a home network whose router is not known yet.
    Unknown,
}

impl Whereabouts {
    /// Maximum number of home networks; a further one replaces the oldest.
    const MAX_HOMES: usize = 16;

    pub(super) fn is_home(&self, network: &NetworkId) -> bool {
        self.homes.as_ref().is_some_and(|homes| homes.contains(network))
    }

    fn are_all_homes(&self, networks: &[NetworkId]) -> bool {
        networks.iter().all(|network| self.is_home(network))
    }

    /// Whether `network` equals a home network except that it has no router. An address is assigned
    /// a moment before the route to the router, so a home network may briefly look like this.
    fn may_be_home(&self, network: &NetworkId) -> bool {
        let Some(homes) = &self.homes else { return false };
        homes
            .iter()
            .any(|home| NetworkId { router: None, ..*home } == *network)
    }

    fn add_homes(&mut self, networks: &[NetworkId]) {
        for network in networks {
            let homes = self.homes.get_or_insert_default();
            if !homes.contains(network) {
                homes.push(*network);
                let excess = homes.len().saturating_sub(Self::MAX_HOMES);
                homes.drain(..excess);
            }
        }
    }

    fn locate(&self, networks: &[NetworkId]) -> Location {
        if networks.iter().any(|network| self.is_home(network)) {
            Location::Home
        } else if networks.iter().all(|network| self.may_be_home(network)) {
            // This includes having no network at all.
            Location::Unknown
        } else {
            Location::Foreign
        }
    }
}

impl Node {
    /// Returns `true` if this computer has a battery, unless its owner decided otherwise.
    #[must_use]
    pub fn is_portable(&self) -> bool {
        self.profile.whereabouts.portable.unwrap_or(self.machine.battery)
    }

    /// Returns `true` if this computer is portable and has left its home networks.
    #[must_use]
    pub fn is_away(&self) -> bool {
        self.profile.whereabouts.away_since.is_some()
    }

    /// Returns the members that are known to be portable, including this node.
    pub fn portable_members(&self) -> impl Iterator<Item = NodeId> {
        self.roster
            .iter()
            .map(|(node, _)| node)
            .filter(|node| self.local_view().is_portable(*node))
    }

    /// Handles the current networks of the machine.
    ///
    /// Networks that are reported between the announcement of a sleep and the sleep itself are
    /// ignored, because they would be outdated at the resume.
    pub(super) fn on_networks(&mut self, networks: Vec<NetworkId>) {
        let is_outdated = self.membership.is_asleep() && !networks.is_empty();
        if is_outdated || networks == self.networks {
            return;
        }
        self.networks = networks;

        let shared_networks = self.networks_shared_with(self.roster.iter().map(|(node, _)| node));
        self.relocate(|whereabouts, networks| {
            // The first networks that a node sees are those in which it was created or paired.
            let is_first = whereabouts.homes.is_none();
            whereabouts.add_homes(if is_first { networks } else { &shared_networks });
        });
    }

    /// Makes the networks in which this node meets `member` home networks.
    pub(super) fn on_member_seen(&mut self, member: NodeId) {
        if self.profile.whereabouts.are_all_homes(&self.networks) {
            return;
        }

        let shared_networks = self.networks_shared_with([member]);
        if !self.profile.whereabouts.are_all_homes(&shared_networks) {
            self.relocate(|whereabouts, _| whereabouts.add_homes(&shared_networks));
        }
    }

    /// Returns the current networks that this node shares with an online member, unless both
    /// computers are portable.
    ///
    /// A member behind a tunnel does not count even in the same subnet, because it reports another
    /// router.
    fn networks_shared_with(&self, members: impl IntoIterator<Item = NodeId>) -> Vec<NetworkId> {
        let mut shared_networks = Vec::new();
        for node in members {
            if node == self.me || !self.membership.is_present(node) {
                continue;
            }
            let Some(summary) = summary_of(&self.gossip, node) else {
                continue;
            };

            // Two portable computers can meet anywhere.
            if summary.portable && self.is_portable() {
                continue;
            }

            for network in &summary.networks {
                if self.networks.contains(network) {
                    shared_networks.push(*network);
                }
            }
        }
        shared_networks
    }

    /// Makes the current networks the only home networks, because the homes of the former cluster
    /// no longer count.
    pub(super) fn reset_homes(&mut self) {
        self.relocate(|whereabouts, networks| {
            whereabouts.homes = None;
            whereabouts.add_homes(networks);
        });
    }

    /// Adds the current networks to the homes.
    pub(super) fn add_homes(&mut self) {
        self.relocate(Whereabouts::add_homes);
    }

    /// Marks the current networks as home networks, or removes that mark.
    pub(super) fn set_home(&mut self, home: bool) -> Result<(), CommandError> {
        if self.networks.is_empty() {
            return Err(CommandError::NoNetwork);
        }
        if home {
            self.add_homes();
            return Ok(());
        }

        // A network that is shared with a member would become a home again by itself.
        let shared_networks = self.networks_shared_with(self.roster.iter().map(|(node, _)| node));
        if !shared_networks.is_empty() {
            return Err(CommandError::SharedNetwork);
        }

        self.relocate(|whereabouts, networks| {
            whereabouts
                .homes
                .get_or_insert_default()
                .retain(|home| !networks.contains(home));
        });
        Ok(())
    }

    /// Declares this computer portable or fixed; with `None`, a battery makes it portable.
    pub(super) fn set_portable(&mut self, portable: Option<bool>) {
        self.relocate(|whereabouts, _| whereabouts.portable = portable);
    }

    /// Lets `change` edit the whereabouts, given the current networks, and applies the
    /// consequences: decides whether this computer is away, stores the profile, updates the
    /// networks to which agents are served, and informs the members.
    pub(super) fn relocate(&mut self, change: impl FnOnce(&mut Whereabouts, &[NetworkId])) {
        let old_whereabouts = self.profile.whereabouts.clone();
        change(&mut self.profile.whereabouts, &self.networks);

        // A fixed computer is never away, whichever network it is in.
        let location = if self.is_portable() {
            self.location()
        } else {
            Location::Home
        };
        self.profile.whereabouts.away_since = match location {
            Location::Home => None,
            Location::Foreign => {
                old_whereabouts.away_since.or_else(|| Some(self.out.stamp(self.now)))
            }
            Location::Unknown => old_whereabouts.away_since,
        };

        let whereabouts = &self.profile.whereabouts;
        if *whereabouts != old_whereabouts {
            self.out.record(StoreRecord::Profile(self.profile.clone()));
        }

        // Which agents this computer may run depends on whether it is away.
        if whereabouts.away_since != old_whereabouts.away_since {
            self.supervision.schedule_all_evaluations(&self.gossip);
        }

        let homes = self
            .networks
            .iter()
            .copied()
            .filter(|network| whereabouts.is_home(network));
        self.out.effect(Effect::AdmitNetworks(homes.collect()));
        self.publish_summary();
    }

    fn location(&self) -> Location {
        self.profile.whereabouts.locate(&self.networks)
    }

    /// Returns the current network of this machine, preferring a home network; `None` without a
    /// network.
    pub(super) fn network_view(&self) -> Option<NetworkView> {
        let home = self
            .networks
            .iter()
            .find(|network| self.profile.whereabouts.is_home(network));
        let network = home.or(self.networks.first())?;
        Some(NetworkView { name: network.to_string(), home: home.is_some() })
    }

    /// Returns a problem if this computer does not serve its agents to the LAN because it does not
    /// recognize the network, for example after the router was replaced.
    pub(super) fn network_problem(&self) -> Option<ProblemView> {
        let network = self.network_view()?;
        if network.home || self.is_away() {
            return None;
        }

        let serves_lan = self
            .gossip
            .agents_of(self.me)
            .filter_map(|(name, _)| desired_state(&self.gossip, name))
            .any(|desired| Port::is_any_on_lan(&desired.spec.ports));
        if !serves_lan {
            return None;
        }

        let text = "Unknown network: its devices can't open your agents";
        let detail = format!(
            "If {} is your home, for example with a new router, mark it as home.",
            network.name
        );
        let problem = ProblemView::new(ProblemKind::UnknownNetwork, Subject::Node(self.me), text);
        Some(problem.detail(detail).remedy(Remedy::view_network()))
    }
}
