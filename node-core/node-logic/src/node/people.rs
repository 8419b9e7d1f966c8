//! Names of people.
//!
//! There are no accounts. A name is a label of a computer or of a paired device, and is a shared
//! value, so that it is known while the computer is off. Equal names count as one person, but only
//! in words: rights, credits and reservations stay with the computer.

use std::collections::BTreeMap;

use covey_types::{Name, NodeId, certificate::Role};

use crate::{
    node::{Node, NodeView},
    outbox::CommandError,
    problems::ProblemView,
    records::{SharedKey, SharedValue},
};

/// Words that stand for people already: for the reader, and for the first person who answers.
const RESERVED_NAMES: [&str; 2] = ["you", "anyone"];

/// Words for the people of a cluster. The *reader* is the person at the reporting node.
#[derive(Clone, Copy, Debug)]
pub struct People<'a> {
    nodes: &'a [NodeView],
}

impl<'a> People<'a> {
    /// Creates the words for the people at these members.
    #[must_use]
    pub fn new(nodes: &'a [NodeView]) -> Self {
        Self { nodes }
    }

    /// Trims and validates the name of a person; `None` if it is invalid or reserved.
    #[must_use]
    pub fn valid_name(name: &str) -> Option<&str> {
        let name = Node::valid_name(name)?;
        let is_reserved = RESERVED_NAMES.iter().any(|word| word.eq_ignore_ascii_case(name));
        if is_reserved { None } else { Some(name) }
    }

    /// Returns `true` if two names stand for the same person.
    #[must_use]
    pub fn is_same_name(left: &str, right: &str) -> bool {
        left.to_lowercase() == right.to_lowercase()
    }

    /// Returns the label of a member, or of one of its devices.
    #[must_use]
    pub fn label(self, node: NodeId, device: Option<&Name>) -> Option<&'a str> {
        let member = self.member(node)?;
        match device {
            Some(device) => member.device_people.get(device).map(String::as_str),
            None => member.person.as_deref(),
        }
    }

    /// Names a person in a text that several people may read: "Ann", or "the person at attic".
    #[must_use]
    pub fn name(self, node: NodeId, device: Option<&Name>) -> String {
        match (self.label(node, device), device, self.member(node)) {
            (Some(name), _, _) => name.to_owned(),
            (None, Some(device), _) => format!("someone on {device}"),
            (None, None, Some(member)) => format!("the person at {}", member.name),
            (None, None, None) => "a former member".to_owned(),
        }
    }

    /// Names a person where the computer matters too: "Ann at attic", or "the person at attic".
    #[must_use]
    pub fn name_with_computer(self, node: NodeId) -> String {
        match self.member(node) {
            Some(NodeView { person: Some(person), name, .. }) => format!("{person} at {name}"),
            _ => self.name(node, None),
        }
    }

    /// Like [`Self::name`], but returns "you" for the reader.
    #[must_use]
    pub fn name_or_you(self, node: NodeId, device: Option<&Name>) -> String {
        if self.is_reader(node, device) {
            "you".to_owned()
        } else {
            self.name(node, device)
        }
    }

    /// Returns `true` for the reporting node, and for a member or a device with the same label.
    #[must_use]
    pub fn is_reader(self, node: NodeId, device: Option<&Name>) -> bool {
        let Some(own) = self.nodes.iter().find(|member| member.this) else {
            return false;
        };

        match (&own.person, self.label(node, device)) {
            (Some(reader), Some(name)) => Self::is_same_name(reader, name),
            _ => node == own.id && device.is_none(),
        }
    }

    /// Words the problems for the reader, and drops those that the reader causes on purpose.
    pub(super) fn address(self, problems: &mut Vec<ProblemView>) {
        problems.retain_mut(|problem| {
            // This case comes first, so that nobody hides a problem from a person by taking that
            // person's name.
            if let Some(personal) = &problem.personal
                && problem.subject.node().is_some_and(|node| self.is_reader(node, None))
            {
                problem.text.clone_from(&personal.own);
                return true;
            }

            !problem.wanted_by.is_some_and(|node| self.is_reader(node, None))
        });
    }

    fn member(self, node: NodeId) -> Option<&'a NodeView> {
        self.nodes.iter().find(|member| member.id == node)
    }
}

impl Node {
    /// Sets or removes a label. Only an admin labels another member.
    pub(super) fn name_person(
        &mut self,
        node: NodeId,
        device: Option<Name>,
        name: Option<&str>,
    ) -> Result<(), CommandError> {
        if node != self.me && !self.is_admin(self.me) {
            return Err(CommandError::Forbidden { required_role: Role::Admin });
        }
        if self.roster.role(node).is_none() {
            return Err(CommandError::NoNode { node });
        }

        let mut creators = self.domain_device_creators(node);
        let creator = device.as_ref().and_then(|device| creators.remove(device));
        let key = SharedKey::PersonName(creator.unwrap_or(node), device);

        if let Some(name) = name {
            let Some(name) = People::valid_name(name) else {
                return Err(CommandError::Invalid { field: "name", value: name.to_owned() });
            };
            self.out.write_shared(key, SharedValue::PersonName(name.to_owned()));
        } else if self.gossip.shared().get(&key).is_some() {
            self.out.write_shared(key, SharedValue::Deleted);
        }
        Ok(())
    }

    /// Returns a label. It is validated again, because another member may have written it.
    pub(super) fn person_name(&self, node: NodeId, device: Option<&Name>) -> Option<String> {
        match self
            .gossip
            .shared()
            .get(&SharedKey::PersonName(node, device.cloned()))?
        {
            SharedValue::PersonName(name) => People::valid_name(name).map(str::to_owned),
            _ => None,
        }
    }

    /// Returns the labels of the devices that open the panel of `node`.
    #[must_use]
    pub fn device_people(&self, node: NodeId) -> BTreeMap<Name, String> {
        let mut creators = self.domain_device_creators(node);

        for (key, _) in self.gossip.shared().range(SharedKey::PersonName(node, None)..) {
            match key {
                SharedKey::PersonName(creator, _) if *creator != node => break,
                SharedKey::PersonName(_, Some(device)) => {
                    creators.entry(device.clone()).or_insert(node);
                }
                _ => {}
            }
        }

        let mut people = BTreeMap::new();
        for (device, creator) in creators {
            if let Some(name) = self.person_name(creator, Some(&device)) {
                people.insert(device, name);
            }
        }
        people
    }

    /// Returns the devices that `node` serves under the domain, with the admin that paired each.
    /// Every admin serves such a device, but its label is stored only under that one.
    fn domain_device_creators(&self, node: NodeId) -> BTreeMap<Name, NodeId> {
        if !self.is_admin(node) {
            return BTreeMap::new();
        }

        self.unrevoked_devices()
            .map(|device| (device.record.name.clone(), device.record.creator))
            .collect()
    }
}
