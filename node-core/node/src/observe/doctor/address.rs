//! Checks of the virtual addresses and of the domain's certificate; none without that set-up.
//!
//! A report has at most one check of each kind, so each check covers all addresses.

use covey_node_logic::{
    Node,
    problems::{ProblemView, Remedy},
};
use covey_types::{
    NodeId,
    address::{AddressState, AddressView},
    alert::ProblemKind,
    domain::DomainView,
};

use super::{CheckKind, CheckView, DoctorFacts, Verdict};

/// State of the addresses and the domain, as every member knows it.
#[derive(Debug, Default)]
pub(crate) struct AddressFacts {
    addresses: Vec<AddressView>,
    domain: Option<DomainView>,
    /// Members that cannot open port 443 at the cluster's address.
    without_web_port: Vec<NodeId>,
}

impl AddressFacts {
    pub(crate) fn read(node: &Node) -> Self {
        let addresses = node.address_views();
        let members = addresses.iter().take(1).flat_map(|address| &address.computers);
        let without_web_port = members
            .map(|computer| computer.node)
            .filter(|member| node.is_web_port_taken(*member))
            .collect();

        Self { addresses, domain: node.domain_view(), without_web_port }
    }

    /// Runs the checks that apply, in the order of the set-up.
    pub(crate) fn examine(&self, facts: &DoctorFacts<'_>) -> Vec<CheckView> {
        self.checks(&facts.views.status.problems, &facts.firewall_commands("tcp", "80 and 443"))
    }

    fn checks(&self, problems: &[ProblemView], firewall_commands: &str) -> Vec<CheckView> {
        let checks = [
            self.helpers(),
            self.holders(),
            self.stand_ins(),
            self.certificate(problems),
            self.web_port(problems, firewall_commands),
        ];
        checks.into_iter().flatten().collect()
    }

    fn helpers(&self) -> Option<CheckView> {
        let check = |verdict, title| CheckView::new(CheckKind::AddressHelper, verdict, title);

        let mut evidence = Vec::new();
        let mut steps = Vec::new();
        let mut ready = Vec::new();
        for address in &self.addresses {
            for computer in &address.computers {
                let (ip, name) = (address.ip, &computer.name);
                match (&computer.obstacle, &computer.command) {
                    (None, _) => ready.push(format!("{name} may use {ip}.")),
                    (Some(obstacle), Some(command)) => {
                        evidence.push(format!("{ip}: {name} {obstacle}."));
                        steps.push(format!("On {name}, run `{command}`."));
                    }
                    // The checks of the holders and the stand-ins name the other obstacles.
                    (Some(_), None) => {}
                }
            }
        }

        // One command may allow several addresses.
        steps.sort();
        steps.dedup();
        if !steps.is_empty() {
            let warning = check(Verdict::Warn, "The address helper isn't set up on every computer");
            return Some(warning.with_evidence(evidence).with_fix(steps.join(" ")));
        }

        (!ready.is_empty())
            .then(|| check(Verdict::Ok, "The address helper works").with_evidence(ready))
    }

    fn holders(&self) -> Option<CheckView> {
        let check = |verdict, title| CheckView::new(CheckKind::AddressHolder, verdict, title);
        let has = |state| self.addresses.iter().any(|address| address.state == state);

        let result = if self.addresses.is_empty() {
            return None;
        } else if has(AddressState::Conflict) {
            check(Verdict::Fail, "Another device uses one of your addresses").with_fix(
                "Give that device another address, or choose one for Covey that is outside your \
                 router's DHCP range.",
            )
        } else if has(AddressState::Down) {
            check(Verdict::Fail, "No computer can hold one of your addresses")
                .with_fix("Run `covey address` to see what each computer needs.")
        } else if has(AddressState::Pending) || has(AddressState::Stopped) {
            check(Verdict::Unknown, "One of your addresses isn't in use right now")
        } else {
            check(Verdict::Ok, "Each address is held by a computer")
        };

        let states = self
            .addresses
            .iter()
            .map(|address| format!("{}: {}.", address.ip, address.text));
        Some(result.with_evidence(states))
    }

    fn stand_ins(&self) -> Option<CheckView> {
        let check = |verdict, title| CheckView::new(CheckKind::AddressStandIn, verdict, title);

        let mut evidence = Vec::new();
        for address in self.addresses.iter().filter(|address| address.holder.is_some()) {
            let ip = address.ip;
            evidence.extend(address.note.iter().map(|note| format!("{ip}: {note}")));
            for computer in address.computers.iter().filter(|it| Some(it.node) != address.holder) {
                let state = computer.obstacle.as_deref().unwrap_or("is ready to hold it");
                evidence.push(match &computer.caveat {
                    Some(caveat) => format!("{ip}: {} {state}, but {caveat}.", computer.name),
                    None => format!("{ip}: {} {state}.", computer.name),
                });
            }
        }
        if evidence.is_empty() {
            return None;
        }

        let result = if self.addresses.iter().any(|address| address.note.is_some()) {
            check(Verdict::Warn, "An address depends on one computer").with_fix(
                "Set up the address helper on a second Linux computer. For the cluster's address, \
                 that computer must be an admin, and not portable. A stack must be able to run \
                 there, and not be pinned.",
            )
        } else {
            check(Verdict::Ok, "Another computer can take over each address in use")
        };
        Some(result.with_evidence(evidence))
    }

    /// Repeats the problems of the domain, also dismissed ones if they endanger the certificate.
    fn certificate(&self, problems: &[ProblemView]) -> Option<CheckView> {
        let check = |verdict, title: &str| CheckView::new(CheckKind::Certificate, verdict, title);
        let domain = self.domain.as_ref()?;
        let find = |kind| {
            let mut all = problems.iter().flat_map(ProblemView::with_consequences);
            all.find(|it| it.kind == kind && it.remedies.contains(&Remedy::view_address()))
        };

        if let Some(problem) = find(ProblemKind::HttpsFailing) {
            // Only an expiry has a start, and that stays when the problem is dismissed.
            let names_work = problem.since.is_none() && domain.certificate.is_some();
            let verdict = if names_work { Verdict::Warn } else { Verdict::Fail };
            return Some(
                check(verdict, &problem.text)
                    .with_evidence([problem.detail.clone()])
                    .with_fix("Remove the cause, and then run `covey address renew`."),
            );
        }
        if let Some(problem) = find(ProblemKind::SecretExposed).filter(|it| !it.is_notice()) {
            return Some(check(Verdict::Warn, &problem.text).with_fix(&problem.detail));
        }

        let name = &domain.name;
        Some(if domain.certificate.as_ref().is_some_and(|it| it.domain == *name) {
            check(Verdict::Ok, &format!("The certificate for *.{name} is valid"))
        } else {
            check(Verdict::Unknown, &format!("There is no certificate for *.{name} yet"))
        })
    }

    /// Checks port 443, which a holder opens only once it has a certificate.
    fn web_port(&self, problems: &[ProblemView], firewall_commands: &str) -> Option<CheckView> {
        let check = |verdict, title| CheckView::new(CheckKind::WebPort, verdict, title);
        self.domain.as_ref()?.certificate.as_ref()?;
        let address = self.addresses.iter().find(|address| address.stack.is_none())?;
        let holder = address.holder?;

        let mut evidence = Vec::new();
        for computer in address
            .computers
            .iter()
            .filter(|it| self.without_web_port.contains(&it.node))
        {
            evidence.push(format!("Covey can't open port 443 on {}.", computer.name));
        }

        let fix = "Stop the program that uses port 443 there, or give it another port. If it is \
                   your reverse proxy, give its stack the address instead of the cluster.";
        let result = if self.without_web_port.contains(&holder) {
            let faults = problems.iter().filter(|problem| {
                problem.kind == ProblemKind::HttpsFailing && problem.subject.node().is_some()
            });
            evidence.extend(faults.map(|problem| problem.detail.clone()));
            check(Verdict::Fail, "The names under your domain need port 443").with_fix(fix)
        } else if evidence.is_empty() {
            check(Verdict::Ok, "No other program uses port 443 at the cluster's address")
        } else {
            check(Verdict::Warn, "Not every computer could serve your domain").with_fix(fix)
        };

        if !firewall_commands.is_empty() {
            evidence.push(format!(
                "This computer has a firewall. If devices can't connect while it holds the \
                 address, open ports 80 and 443{firewall_commands}."
            ));
        }
        Some(result.with_evidence(evidence))
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, net::Ipv4Addr};

    use covey_types::{
        Name, Wall,
        address::AddressComputerView,
        alert::Subject,
        domain::{DomainCertificateView, DomainName, DomainState},
    };

    use super::*;

    const DESK: NodeId = NodeId([1; 32]);
    const PI: NodeId = NodeId([2; 32]);

    #[test]
    fn cluster_without_the_set_up_gets_no_check() {
        assert!(AddressFacts::default().checks(&[], "").is_empty());
    }

    #[test]
    fn complete_set_up_passes_every_check() {
        let checks = healthy().checks(&[], "");

        assert_eq!(Vec::from_iter(checks.iter().map(|check| check.verdict)), [Verdict::Ok; 5]);
    }

    #[test]
    fn missing_helper_is_named_once_and_costs_the_stand_in() {
        let mut facts = healthy();
        let address = &mut facts.addresses[0];
        address.note = Some("No other computer can take over.".to_owned());
        address.computers[1].obstacle = Some("needs your permission".to_owned());
        address.computers[1].command = Some("sudo allow".to_owned());
        let of_stack = AddressView { stack: Name::new("dns").ok(), ..address.clone() };
        facts.addresses.push(of_stack);

        assert_eq!(facts.helpers().unwrap().fix.unwrap(), "On pi, run `sudo allow`.");
        assert_eq!(facts.stand_ins().unwrap().verdict, Verdict::Warn);
        assert_eq!(facts.holders().unwrap().verdict, Verdict::Ok);
    }

    #[test]
    fn address_without_a_holder_fails_unless_none_is_due() {
        for (state, verdict) in [
            (AddressState::Conflict, Verdict::Fail),
            (AddressState::Down, Verdict::Fail),
            (AddressState::Pending, Verdict::Unknown),
            (AddressState::Stopped, Verdict::Unknown),
        ] {
            let mut facts = healthy();
            facts.addresses[0].state = state;
            facts.addresses[0].holder = None;

            assert_eq!(facts.holders().unwrap().verdict, verdict, "{state:?}");
            assert_eq!((facts.stand_ins(), facts.web_port(&[], "")), (None, None));
        }
    }

    #[test]
    fn taken_port_fails_on_the_holder_and_warns_on_a_stand_in() {
        for (node, verdict) in [(DESK, Verdict::Fail), (PI, Verdict::Warn)] {
            let facts = AddressFacts { without_web_port: vec![node], ..healthy() };

            assert_eq!(facts.web_port(&[], "").unwrap().verdict, verdict);
        }
    }

    #[test]
    fn failed_renewal_only_warns_while_a_certificate_is_valid() {
        let verdict = |facts: &AddressFacts, kind, since| {
            let problem = ProblemView::new(kind, Subject::Node(DESK), "A problem");
            let problem = ProblemView { since, ..problem.remedy(Remedy::view_address()) };
            facts.certificate(&[problem]).unwrap().verdict
        };
        let mut uncertified = healthy();
        uncertified.domain.as_mut().unwrap().certificate = None;

        assert_eq!(verdict(&healthy(), ProblemKind::HttpsFailing, None), Verdict::Warn);
        assert_eq!(verdict(&healthy(), ProblemKind::SecretExposed, None), Verdict::Warn);
        assert_eq!(verdict(&healthy(), ProblemKind::HttpsFailing, Some(Wall(1))), Verdict::Fail);
        assert_eq!(verdict(&uncertified, ProblemKind::HttpsFailing, None), Verdict::Fail);
        assert_eq!(uncertified.certificate(&[]).unwrap().verdict, Verdict::Unknown);
    }

    fn healthy() -> AddressFacts {
        let computer = |node, name: &str| AddressComputerView {
            node,
            name: name.to_owned(),
            obstacle: None,
            command: None,
            caveat: None,
        };
        let address = AddressView {
            ip: Ipv4Addr::new(10, 0, 0, 9),
            stack: None,
            state: AddressState::Held,
            holder: Some(DESK),
            text: "held by desk".to_owned(),
            note: None,
            computers: vec![computer(DESK, "desk"), computer(PI, "pi")],
        };

        let name = DomainName::new("example.org").unwrap();
        let certificate = DomainCertificateView {
            domain: name.clone(),
            issued: Wall(0),
            expires: Wall(3),
            renews: Wall(2),
        };
        let domain = DomainView {
            name,
            provider: String::new(),
            options: BTreeMap::new(),
            acme_url: String::new(),
            state: DomainState::Ready,
            certificate: Some(certificate),
            error: None,
            next_attempt: None,
            issuers: vec![DESK],
        };

        AddressFacts {
            addresses: vec![address],
            domain: Some(domain),
            without_web_port: Vec::new(),
        }
    }
}
