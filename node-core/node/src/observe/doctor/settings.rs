//! Checks of the settings.

use covey_net::{InterfaceAddress, Network, SourceKind, SourceReport, SourceState};

use super::{CheckKind, CheckView, DoctorFacts, Verdict};

/// Checks the bound ports against the configured ones.
pub(super) fn ports(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Port;
    let up = facts.evidence.interfaces.iter().filter(|address| address.up);
    let (open, closed): (Vec<_>, Vec<_>) = up.partition(|address| facts.listens_on(address.ip));
    if open.is_empty() && !closed.is_empty() {
        let title = "This node listens on no network of this machine";
        let seen = |address: &InterfaceAddress| {
            format!("{} has {}, which `listen` leaves out.", address.interface, address.ip)
        };
        return CheckView::new(kind, Verdict::Fail, title)
            .with_evidence(closed.into_iter().map(seen))
            .with_fix(
                "Start the node without `listen` in covey.toml and without `--listen`, or with an \
                 address of this machine.",
            );
    }
    let mut verdict = Verdict::Ok;
    let mut evidence = Vec::new();
    let mut fix = None;
    for port in &facts.evidence.ports {
        let network = port.network;
        let Some(has) = port.has else {
            verdict = Verdict::Fail;
            evidence.push(format!("The {network} has no port."));
            fix = Some(
                "Start the node with an address of this machine as `listen` in covey.toml or \
                 `--listen`, or without either."
                    .to_owned(),
            );
            continue;
        };
        if port.wanted == 0 || port.wanted == has {
            evidence.push(format!("The {network} listens on port {has}."));
            continue;
        }
        verdict = verdict.max(Verdict::Warn);
        let holder = facts.machine.holders.iter().find(|(taken, _)| *taken == port.wanted);
        let by = holder.map_or_else(String::new, |(_, holder)| format!(" by {holder}"));
        let wanted = port.wanted;
        evidence
            .push(format!("Port {wanted} is taken{by}, so the {network} listens on port {has}."));
        let key = match network {
            Network::Lobby => "lobby_port",
            Network::Fabric => "fabric_port",
        };
        fix.get_or_insert_with(|| {
            format!(
                "Stop the other program, or choose a fixed port with `{key}` in covey.toml and open \
                 it in the firewall. Until then, the address of this computer needs the port: \
                 `ADDRESS:{has}`."
            )
        });
    }
    let title = match verdict {
        Verdict::Unknown | Verdict::Ok => "Covey uses its configured ports",
        Verdict::Warn => "Another program uses a port of Covey",
        Verdict::Fail => "A network has no port",
    };
    let check = CheckView::new(kind, verdict, title).with_evidence(evidence);
    match fix {
        Some(fix) => check.with_fix(fix),
        None => check,
    }
}

/// Checks for settings that were ignored.
pub(super) fn settings(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Settings;
    let unusable: Vec<_> = facts.config.unusable.iter().collect();
    if unusable.is_empty() {
        return CheckView::new(kind, Verdict::Ok, "The settings are valid");
    }
    let left_out = unusable
        .iter()
        .map(|setting| format!("`{}` was left out: {}.", setting.key, setting.reason));
    CheckView::new(kind, Verdict::Warn, "Some settings are invalid")
        .with_evidence(left_out)
        .with_fix("Correct them in covey.toml in the data folder, and restart the node.")
}

/// Checks for working discovery sources.
pub(super) fn sources(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Source;
    let sources = &facts.evidence.sources;
    let failing = |kinds: &[SourceKind]| {
        let failing = sources.iter().filter(|source| source.state == SourceState::Failing);
        let of_kind = failing.filter(|source| kinds.contains(&source.kind));
        let seen = |source: &SourceReport| {
            let error = source.error.as_deref().unwrap_or("it does not work");
            format!("{}: {error}.", source.target)
        };
        of_kind.map(seen).collect::<Vec<_>>()
    };
    let places = failing(&[SourceKind::Address, SourceKind::Dns]);
    let folder = failing(&[SourceKind::SameMachine]);
    let found = sources.iter().any(|source| source.state == SourceState::Found);
    if !places.is_empty() {
        let verdict = if found { Verdict::Warn } else { Verdict::Fail };
        return CheckView::new(kind, verdict, "Some configured addresses do not respond")
            .with_evidence(places.into_iter().chain(folder))
            .with_fix(
                "Start the node at that address; Covey retries automatically. Or correct the \
                 address under `peers` or `dns` in covey.toml, or as `--peer` or `--dns`, and \
                 restart this node.",
            );
    }
    if !folder.is_empty() {
        let title = "Other instances on this computer cannot be found";
        return CheckView::new(kind, Verdict::Warn, title).with_evidence(folder).with_fix(
            "Remove what is there if it is not needed, or name another folder with \
             `same_machine = \"PATH\"` in covey.toml and start the node again. The folder is tried \
             again all the time.",
        );
    }
    let looks = |state: SourceState| !matches!(state, SourceState::Off | SourceState::Failing);
    if !sources.iter().any(|source| looks(source.state)) {
        return CheckView::new(kind, Verdict::Fail, "Discovery is off")
            .with_evidence(["Every discovery source is off.".to_owned()])
            .with_fix(
                "Start the node with `mdns = true` in covey.toml and without `--no-mdns`, or name a \
                 node under `peers` or `dns`.",
            );
    }
    let shows = sources.iter().filter(|source| source.found > 0).count();
    CheckView::new(kind, Verdict::Ok, "Discovery is on")
        .with_evidence([format!("{shows} of {} discovery sources find a node.", sources.len())])
}
