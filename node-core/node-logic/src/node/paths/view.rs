//! Problems, notes and outages that any member derives from the reports about paths.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::probe::ProbeAnswer,
    alert::Subject,
    certificate::Role,
    ids::{Name, NodeId},
};

use crate::{
    node::{
        Evidence, Node, Observation, OutageCause, ServiceState, Sighting, headline::list_or_count,
    },
    problems::{ProblemKind, ProblemSeverity, ProblemView, Remedy},
    records::{PathFault, PathReport, ReverseProxy},
};

/// Longest time by which an outage is dated back. It exceeds the time that confirms a fault, and
/// limits the effect of a reporter's wrong clock.
const MAX_BACKDATING: Duration = Duration::from_mins(2);

impl Node {
    /// Iterates over the reports of the online members that may serve agents.
    pub fn path_reports(&self) -> impl Iterator<Item = (NodeId, &PathReport)> {
        self.members()
            .filter(|(_, role, state)| *role >= Role::Worker && state.is_present())
            .filter_map(|(node, ..)| Some((node, self.path_report(node)?)))
    }

    /// Returns one problem for each firewall and each reverse proxy that keeps clients out.
    #[must_use]
    pub fn path_problems(&self) -> Vec<ProblemView> {
        let mut problems = Vec::new();
        for (node, report) in self.path_reports() {
            let mut by_proxy: BTreeMap<_, Vec<&PathFault>> = BTreeMap::new();
            for fault in &report.faults {
                let proxy = fault.path.route.as_ref().map(|route| &route.proxy);
                by_proxy.entry((proxy, fault.is_taken)).or_default().push(fault);
            }

            for ((proxy, is_taken), faults) in by_proxy {
                let mut problem = match proxy {
                    Some(proxy) => self.proxy_problem(node, proxy, &faults),
                    None if is_taken => self.taken_port_problem(node, &faults),
                    None => self.firewall_problem(node, &faults),
                };
                problem.since = faults.iter().map(|fault| fault.since).min();
                problem.severity = if faults.iter().any(|fault| fault.is_outage) {
                    ProblemSeverity::Critical
                } else {
                    ProblemSeverity::Warning
                };
                if faults.iter().all(|fault| fault.is_stale) {
                    problem.detail += " Covey can't repeat the check at the moment.";
                }
                problems.push(problem);
            }
        }
        problems
    }

    /// Returns the fault that keeps the clients of the specification `name` out, and its reporter.
    pub(in crate::node) fn path_outage(&self, name: &Name) -> Option<(NodeId, &PathFault)> {
        self.path_reports()
            .flat_map(|(node, report)| report.faults.iter().map(move |fault| (node, fault)))
            .filter(|(_, fault)| fault.is_outage && fault.path.agent == *name)
            .min_by_key(|(_, fault)| fault.is_stale)
    }

    /// Overrules the sighting of an agent that is up, but that its clients cannot reach.
    pub(in crate::node) fn sighting_by_clients(&self, name: &Name, sighting: Sighting) -> Sighting {
        let is_up =
            matches!(sighting, Sighting::Known(Observation { state: ServiceState::Up(_), .. }));
        let Some((node, fault)) = self.path_outage(name).filter(|_| is_up) else {
            return sighting;
        };
        if fault.is_stale {
            return Sighting::Unknown;
        }

        let state = ServiceState::Down(OutageCause::Fault(self.describe_path_fault(node, fault)));
        Sighting::Unhealthy {
            observation: Observation { evidence: Evidence::Witnessed, state },
            failed_for: self.now.wall.since(fault.since).min(MAX_BACKDATING),
        }
    }

    /// Returns the sentences that say why the address of a service does not work.
    pub(in crate::node) fn path_note(&self, name: &Name) -> Option<String> {
        let (node, fault) = self.path_outage(name)?;
        let cause = self.describe_path_fault(node, fault);

        Some(
            match self
                .firewall_advice(node)
                .filter(|_| fault.path.route.is_none() && !fault.is_taken)
            {
                Some(advice) => format!("Unreachable: {cause}. To fix it, {advice}."),
                None => format!("Unreachable: {cause}."),
            },
        )
    }

    /// Says how to open the blocked ports of a member, as a clause; `None` if there are none.
    pub(in crate::node) fn firewall_advice(&self, node: NodeId) -> Option<String> {
        let report = self.path_report(node)?;
        let numbers = report.blocked_ports();
        let noun = match numbers.len() {
            0 => return None,
            1 => "port",
            _ => "ports",
        };

        let computer = self.subject_name(&Subject::Node(node));
        Some(format!(
            "allow TCP {noun} {} on {computer}{}",
            numbers.join(", "),
            report.firewall_commands
        ))
    }

    fn describe_path_fault(&self, node: NodeId, fault: &PathFault) -> String {
        let Some(route) = &fault.path.route else {
            let computer = self.subject_name(&Subject::Node(node));
            let culprit = if fault.is_taken {
                "another container"
            } else {
                "a firewall"
            };
            return format!("{culprit} on {computer} blocks {}", fault.path.address);
        };

        if route.proxy == ReverseProxy::Gateway {
            return format!("connections to {} are not forwarded", fault.path.address);
        }

        let answer = match fault.answer {
            ProbeAnswer::Closed => ProbeAnswer::Silence,
            answer => answer,
        };
        format!("the address {} {answer}", route.url())
    }

    fn firewall_problem(&self, node: NodeId, faults: &[&PathFault]) -> ProblemView {
        let subject = Subject::Node(node);
        let computer = self.subject_name(&subject);
        let addresses = list(faults, "addresses", |fault| fault.path.address.to_string());
        let text = format!("A firewall on {computer} blocks {} at {addresses}", agents_of(faults));

        let advice = self.firewall_advice(node).unwrap_or_default();
        let detail = if faults.iter().any(|fault| fault.is_outage) {
            format!("Your devices can't connect. To fix it, {advice}.")
        } else {
            format!(
                "Devices can't connect through {computer}, which a failover may need. To fix it, \
                 {advice}. If you closed it on purpose, dismiss this problem."
            )
        };
        ProblemView::new(ProblemKind::Unreachable, subject, text)
            .detail(detail)
            .remedy(Remedy::view_node(node, &computer))
    }

    fn taken_port_problem(&self, node: NodeId, faults: &[&PathFault]) -> ProblemView {
        let subject = Subject::Node(node);
        let computer = self.subject_name(&subject);
        let addresses = list(faults, "addresses", |fault| fault.path.address.to_string());

        let text = format!("{} can't be reached at {addresses}", agents_of(faults));
        let detail = format!(
            "Another container on {computer} claims that port, even if that container is \
             stopped or was just removed. Give one of them another port."
        );
        ProblemView::new(ProblemKind::Unreachable, subject, text)
            .detail(detail)
            .remedy(Remedy::view_node(node, &computer))
    }

    fn proxy_problem(
        &self,
        node: NodeId,
        proxy: &ReverseProxy,
        faults: &[&PathFault],
    ) -> ProblemView {
        let computer = self.subject_name(&Subject::Node(node));
        let (subject, way, remedy) = match proxy {
            ReverseProxy::Domain => {
                (Subject::Cluster(self.cluster()), "your domain".to_owned(), Remedy::view_address())
            }
            ReverseProxy::Stack(name) => {
                (Subject::Agent(name.clone()), name.to_string(), Remedy::view_logs(name))
            }
            ReverseProxy::Gateway => {
                (Subject::Node(node), computer.clone(), Remedy::view_node(node, &computer))
            }
            ReverseProxy::Other => (
                Subject::Node(node),
                format!("the reverse proxy on {computer}"),
                Remedy::view_node(node, &computer),
            ),
        };

        let text = format!("{} can't be reached through {way}", agents_of(faults));
        let example = faults.first().map(|fault| self.describe_path_fault(node, fault));
        let advice = if *proxy == ReverseProxy::Domain {
            "Check the app's log, and that it accepts this host name and Covey as its proxy."
        } else if *proxy == ReverseProxy::Gateway {
            "The app answers on its own computer, so use that computer's address for now. Check \
             the network between the two, or restart Covey on the one that forwards."
        } else {
            "Check that the proxy runs, and shares a computer and a network with the app."
        };
        ProblemView::new(ProblemKind::Unreachable, subject.clone(), text)
            .detail(format!("From {computer}, {}. {advice}", example.unwrap_or_default()))
            .remedy(remedy)
            .caused_by(ProblemKind::AgentUnhealthy, subject)
    }
}

fn agents_of(faults: &[&PathFault]) -> String {
    list(faults, "agents", |fault| fault.path.agent.to_string())
}

/// Lists or counts the distinct values that `part` gives for the faults.
fn list(faults: &[&PathFault], plural: &str, part: fn(&PathFault) -> String) -> String {
    let parts: BTreeSet<String> = faults.iter().copied().map(part).collect();
    list_or_count(&parts.iter().map(String::as_str).collect::<Vec<_>>(), plural)
}
