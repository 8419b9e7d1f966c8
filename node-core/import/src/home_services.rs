//! Choice of the services that wait at home, and the notes of a plan about a failover.
//!
//! A device or a library would keep a whole stack on its computer. If the stack has other apps too,
//! only the services that need such a thing stay behind.

use std::collections::BTreeSet;

use covey_types::agent::{
    Mount, MountClass, MountReason, PlacementStrategy, Project, ProjectService, Runtime, SystemPath,
};

use crate::{
    ComputerFacts,
    plan::{ImportNoteKind, ImportNotes, ImportedAgent, PINNED_NOTE},
};

impl ImportedAgent {
    /// Decides which services of a classified stack stay at home, or else pins the whole stack.
    pub(crate) fn choose_home_services(&mut self, computer: &ComputerFacts) {
        let must_stay_whole = self.spec.is_synchronous() || computer.has_moved_whole;
        let placement = &mut self.spec.placement;
        let Runtime::Project(project) = &mut self.spec.runtime else {
            return;
        };

        // The file pins a stack with a device by default. Any other pin is a person's choice, and so
        // is a stack that has a device, but neither a pin nor home services.
        let previous = std::mem::take(&mut project.home_services);
        let is_pinned = placement.strategy == PlacementStrategy::Pinned;
        if is_pinned && !(self.is_pinned_by_default && previous.is_empty()) {
            project.home_services = project.separate(previous).unwrap_or_default();
            return;
        }
        if placement.shared_folders {
            return;
        }
        let do_ties_count = self.is_pinned_by_default && (is_pinned || !previous.is_empty());

        let mut tied = BTreeSet::new();
        let mut bound = BTreeSet::new();
        for (name, service) in &project.services {
            // Without the text, only the former choice tells whether a device may move.
            let does_tie_count =
                do_ties_count || (self.sources.is_none() && previous.contains(name));
            if (does_tie_count && has_tie(project, name))
                || mounts_other_system_path(project, service)
            {
                tied.insert(name.clone());
            } else if mounts_home_files(project, service) {
                bound.insert(name.clone());
            }
        }
        bound.extend(tied.iter().cloned());

        let may_split = !bound.is_empty() && project.home.is_some() && !must_stay_whole;
        match project.separate(bound).filter(|_| may_split) {
            Some(services) => {
                project.home_services = services;
                if is_pinned {
                    placement.strategy = PlacementStrategy::default();
                }
            }
            None if !tied.is_empty() => placement.strategy = PlacementStrategy::Pinned,
            None => {}
        }
    }

    /// Adds the notes about what a classified stack does in a failover.
    pub fn add_failover_notes(&self, notes: &mut ImportNotes) {
        let Some(project) = self.spec.compose_project().filter(|_| !self.is_pinned()) else {
            return;
        };
        let name = &self.spec.name;
        let mut texts = Vec::new();

        if !project.home_services.is_empty() {
            let outdated = format!("{name} {PINNED_NOTE}");
            notes.0.retain(|note| !note.text.starts_with(&outdated));

            let services = Vec::from_iter(project.home_services.iter().map(String::as_str));
            let causes = self.spec.home_causes().unwrap_or_default();
            texts.push(format!(
                "{name} fails over without {}, because only this computer has {causes}",
                services.join(", ")
            ));
        }
        if let Some(resource) = project.single_use_resource() {
            texts.push(format!(
                "two computers must not use {resource} at once, so {name} stops while its computer \
                 reaches neither the router nor your other computers. To keep it running instead, \
                 give up its failover with \
                 `x-covey: {{ project: {{ placement: {{ strategy: pinned }} }} }}`"
            ));
        }

        // A plan may be completed a second time when it is applied.
        for text in texts {
            if notes.0.iter().all(|note| note.text != text) {
                notes.add(ImportNoteKind::Changed, None, text);
            }
        }
    }
}

/// Returns `true` if a service needs a device, an address or a network of its computer.
fn has_tie(project: &Project, name: &str) -> bool {
    let mut alone = project.clone();
    alone.services.retain(|other, _| other == name);

    let used: BTreeSet<String> = alone.used_networks().into_keys().map(str::to_owned).collect();
    alone.networks.retain(|key, _| used.contains(key));
    !alone.computer_ties().is_empty()
}

/// Returns `true` if a service mounts a part of the system that shows only when a plan examines it,
/// such as a socket.
fn mounts_other_system_path(project: &Project, service: &ProjectService) -> bool {
    service.volume_sources().any(|source| {
        project.mount_class(source) == MountClass::System && SystemPath::of(source).is_none()
    })
}

/// Returns `true` if a service mounts files, or an engine, that no other computer has.
fn mounts_home_files(project: &Project, service: &ProjectService) -> bool {
    service.volumes.iter().any(|text| {
        let mount = Mount::parse(text);
        let record = project.mounts.get(mount.source);

        // If all services would suit any engine, a person has chosen this one for all of them.
        let needs_own_engine = record.is_some_and(|it| it.reason == MountReason::OwnEngine)
            && (project.suits_any_engine(mount.source) || !service.suits_any_engine(mount.source));

        project.is_pinning_mount(mount) || needs_own_engine
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use covey_types::NodeId;

    use super::*;
    use crate::{ImportOptions, MountFacts, plan_text};

    const WIKI: &str = "wiki: { image: wiki, ports: ['8080:80'] }";
    const RADIO: &str = "radio: { image: radio, devices: [/dev/ttyUSB0] }";
    const FILMS: &str = "films: { image: films, volumes: ['/films:/films:ro'] }";
    const PINNED: &str = "x-covey: { project: { placement: { strategy: pinned } } }";
    const SOCKET: &str = "volumes: ['/var/run/docker.sock:/var/run/docker.sock']";

    #[test]
    fn only_services_that_need_their_computer_stay_there() {
        let tools = format!(
            "edge: {{ image: traefik, ports: ['80:80'], {SOCKET} }}, tool: {{ image: portainer, {SOCKET} }}"
        );
        let allowed = "x-covey: { project: { placement: { strategy: rendezvous } } }";

        for (services, rest, staying, is_pinned) in [
            (format!("{WIKI}, {RADIO}, {FILMS}"), "", "films radio", false),
            (
                format!("{WIKI}, {RADIO}, ui: {{ image: ui, depends_on: [radio] }}"),
                "",
                "radio ui",
                false,
            ),
            (tools, "", "tool", false),
            (format!("{WIKI}, {RADIO}, {FILMS}"), allowed, "films", false),
            (format!("{WIKI}, {RADIO}"), PINNED, "", true),
            (format!("{FILMS}, cache: {{ image: redis }}"), "", "", true),
            (RADIO.to_owned(), "", "", true),
            (WIKI.to_owned(), "", "", false),
        ] {
            let (mut agent, _) = read(&services, rest);

            // A plan is classified again when it is applied.
            for _ in 0..2 {
                classify(&mut agent);

                let project = agent.spec.compose_project().unwrap();
                let names = Vec::from_iter(project.home_services.iter().cloned()).join(" ");
                assert_eq!((names.as_str(), agent.is_pinned()), (staying, is_pinned), "{services}");
                agent.spec.check().unwrap();
            }
        }
    }

    #[test]
    fn plan_names_the_waiting_service_and_the_tunnel() {
        let (mut agent, mut notes) =
            read(&format!("{WIKI}, {RADIO}, vpn: {{ image: tailscale }}"), "");
        classify(&mut agent);

        agent.add_failover_notes(&mut notes);

        let has_note = |part| notes.0.iter().any(|note| note.text.contains(part));
        assert!(
            has_note("without radio, because only this computer has /dev/ttyUSB0"),
            "{notes:?}"
        );
        assert!(has_note("the tunnel of the service vpn") && !has_note(PINNED_NOTE), "{notes:?}");
        assert!(has_note(PINNED), "{notes:?}");
    }

    fn read(services: &str, rest: &str) -> (ImportedAgent, ImportNotes) {
        let text = format!("name: house\nservices: {{ {services} }}\n{rest}");
        let mut plan =
            plan_text(Path::new("compose.yaml"), text, &ImportOptions::default()).unwrap();
        (plan.agents.remove(0), plan.notes)
    }

    fn classify(agent: &mut ImportedAgent) {
        let library =
            MountFacts { path: "/films".into(), size: Some((5_000, 1)), ..MountFacts::default() };
        let computer = ComputerFacts {
            node: Some(NodeId([7; 32])),
            room_bytes: 1_000,
            mounts: [("/films".to_owned(), library)].into(),
            ..ComputerFacts::default()
        };
        agent.classify_mounts(None, &computer);
    }
}
