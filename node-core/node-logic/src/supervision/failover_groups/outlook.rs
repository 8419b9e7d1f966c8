//! The part of the verdict that the specifications alone decide.
//!
//! A plan shows this before its stacks exist, and before there is a second computer.

use std::collections::BTreeMap;

use covey_types::{agent::AgentSpec, ids::Name};

use super::FailoverGroups;

impl FailoverGroups {
    /// Returns the stacks among `specs` that would be down after the loss of their home, even with
    /// a standby that has room for everything. Each has its reason as a phrase.
    #[must_use]
    pub fn outlook(specs: &[&AgentSpec]) -> BTreeMap<Name, String> {
        let mut groups = Self::default();
        let mut down = BTreeMap::new();
        for spec in specs {
            groups.record_spec(&spec.name, Some(spec));
            if spec.is_pinned() {
                let reason = match spec.pinning_causes() {
                    Some(causes) => format!("it needs {causes}"),
                    None => "it is set to run only on this computer".to_owned(),
                };
                down.insert(spec.name.clone(), reason);
            }
        }

        // Each round may strand the stacks that need those of the round before.
        loop {
            let stranded = groups.members().find_map(|(name, member)| {
                let uses_database = |other: &Name| {
                    groups
                        .member(other)
                        .is_some_and(|other| member.uses_database_of(other))
                };
                let is_down = |other: &Name| down.contains_key(other);
                let reason = groups.missing_neighbour(name, is_down, |_| true, uses_database)?;
                (!is_down(name)).then(|| (name.clone(), reason))
            });
            let Some((name, reason)) = stranded else { return down };
            down.insert(name, reason);
        }
    }

    /// Says why the stack `name` is of no use without the stacks that `stay_behind`; `None` if it
    /// works without them. `uses_database` tells whether it keeps its rows in the given stack.
    pub(crate) fn missing_neighbour(
        &self,
        name: &Name,
        stay_behind: impl Fn(&Name) -> bool,
        is_running: impl Fn(&Name) -> bool,
        uses_database: impl Fn(&Name) -> bool,
    ) -> Option<String> {
        if let Some(provider) = self.providers(name).find(|other| stay_behind(other)) {
            return Some(format!("waits for {provider}, whose folder or container it uses"));
        }

        // Reading the settings may decrypt secrets, so that comes last.
        let mut databases = self.databases_near(name).filter(|other| stay_behind(other));
        if let Some(database) = databases.find(|other| uses_database(other)) {
            return Some(format!("it would start, but without its database in {database}"));
        }

        let mut proxies = self.proxies_of(name);
        proxies.retain(|proxy| is_running(proxy));
        let proxy = proxies.first().filter(|_| proxies.iter().all(|it| stay_behind(it)))?;
        Some(format!("it would start, but without its reverse proxy {proxy}"))
    }
}

#[cfg(test)]
mod tests {
    use covey_types::{NodeId, agent::Project};
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn port_on_loopback_does_not_replace_a_proxy_that_stays() {
        let proxy = stack("edge", &json!({ "image": "caddy", "volumes": ["/site:/site"] }));

        for (address, is_down) in [("127.0.0.1", true), ("0.0.0.0", false)] {
            let binding = json!({ "address": address, "number": 8080, "target": 80 });
            let wiki = stack("wiki", &json!({ "image": "wiki", "bindings": [binding] }));

            let down = FailoverGroups::outlook(&[&proxy, &wiki]);

            assert_eq!(down.contains_key(&wiki.name), is_down, "{down:?}");
        }
    }

    /// Returns a stack whose only service is in the network `proxy`.
    fn stack(name: &str, service: &Value) -> AgentSpec {
        let project = json!({
            "compose_name": name,
            "services": { "main": service },
            "networks": { "default": { "name": "proxy", "external": true } },
        });
        let home = Some(NodeId([1; 32]));
        Project { home, ..serde_json::from_value(project).unwrap() }
            .into_spec(Name::new(name).unwrap(), Vec::new())
    }
}
