//! Checks of the settings.

use covey_net::{InterfaceAddress, Network, SourceKind, SourceReport, SourceState};

use super::{CheckKind, CheckView, DoctorFacts, Verdict, facts::port_usage};

/// Checks the bound ports against the configured ones.
pub(super) fn ports(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Port;
    let up = facts.evidence.interfaces.iter().filter(|address| address.up);
    let (listened, excluded): (Vec<_>, Vec<_>) =
        up.partition(|address| facts.listens_on(address.ip));
    if listened.is_empty() && !excluded.is_empty() {
        let title = "Covey accepts no connections from the network";
        let describe = |address: &InterfaceAddress| {
            format!("{} has {}, which `listen` leaves out.", address.interface, address.ip)
        };
        return CheckView::new(kind, Verdict::Fail, title)
            .with_evidence(excluded.into_iter().map(describe))
            .with_fix(
                "Start Covey without `listen` in covey.toml and without `--listen`, or with an \
                 address of this machine.",
            );
    }
    let mut verdict = Verdict::Ok;
    let mut evidence = Vec::new();
    let mut fix = None;
    for port in &facts.evidence.ports {
        let usage = port_usage(port.network);
        let Some(bound_port) = port.bound_port else {
            verdict = Verdict::Fail;
            evidence.push(format!("Covey has no port {usage}."));
            fix = Some(
                "Start Covey with an address of this machine as `listen` in covey.toml or \
                 `--listen`, or without either."
                    .to_owned(),
            );
            continue;
        };
        if port.configured_port == 0 || port.configured_port == bound_port {
            evidence.push(format!("Covey uses port {bound_port} {usage}."));
            continue;
        }
        verdict = verdict.max(Verdict::Warn);
        let holder = facts
            .machine
            .holders
            .iter()
            .find(|(taken_port, _)| *taken_port == port.configured_port);
        let by = holder.map_or_else(String::new, |(_, holder)| format!(" by {holder}"));
        let configured_port = port.configured_port;
        evidence.push(format!(
            "Port {configured_port} is taken{by}, so Covey uses port {bound_port} {usage}."
        ));
        let key = match port.network {
            Network::Lobby => "lobby_port",
            Network::Fabric => "fabric_port",
        };
        fix.get_or_insert_with(|| {
            format!(
                "Stop the other program, or choose a fixed port with `{key}` in covey.toml and open \
                 it in the firewall. Until then, the address of this computer needs the port: \
                 `ADDRESS:{bound_port}`."
            )
        });
    }
    let title = match verdict {
        Verdict::Unknown | Verdict::Ok => "Covey uses its configured ports",
        Verdict::Warn => "Another program uses a port of Covey",
        Verdict::Fail => "Covey lacks a port",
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
    let evidence = unusable
        .iter()
        .map(|setting| format!("`{}` was left out: {}.", setting.key, setting.reason));
    CheckView::new(kind, Verdict::Warn, "Some settings are invalid")
        .with_evidence(evidence)
        .with_fix("Correct them in covey.toml in the data folder, and restart Covey.")
}

/// Checks for working discovery sources.
pub(super) fn sources(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Source;
    let sources = &facts.evidence.sources;
    let describe_failures = |kinds: &[SourceKind]| {
        let failing_sources = sources.iter().filter(|source| source.state == SourceState::Failing);
        let of_kind = failing_sources.filter(|source| kinds.contains(&source.kind));
        let describe = |source: &SourceReport| {
            let error = source.error.as_deref().unwrap_or("it does not work");
            format!("{}: {error}.", source.target)
        };
        of_kind.map(describe).collect::<Vec<_>>()
    };
    let address_failures = describe_failures(&[SourceKind::Address, SourceKind::Dns]);
    let folder_failures = describe_failures(&[SourceKind::SameMachine]);
    let has_found_node = sources.iter().any(|source| source.state == SourceState::Found);
    if !address_failures.is_empty() {
        let verdict = if has_found_node { Verdict::Warn } else { Verdict::Fail };
        return CheckView::new(kind, verdict, "Some configured addresses do not respond")
            .with_evidence(address_failures.into_iter().chain(folder_failures))
            .with_fix(
                "Start Covey at that address; Covey retries automatically. Or correct the address \
                 under `peers` or `dns` in covey.toml, or as `--peer` or `--dns`, and restart \
                 Covey here.",
            );
    }
    if !folder_failures.is_empty() {
        let title = "Other instances on this computer cannot be found";
        return CheckView::new(kind, Verdict::Warn, title).with_evidence(folder_failures).with_fix(
            "Remove what is there if it is not needed, or name another folder with `same_machine = \
             \"PATH\"` in covey.toml and start Covey again. The folder is tried again all the \
             time.",
        );
    }
    let is_searching =
        |state: SourceState| !matches!(state, SourceState::Off | SourceState::Failing);
    if !sources.iter().any(|source| is_searching(source.state)) {
        return CheckView::new(kind, Verdict::Fail, "Discovery is off")
            .with_evidence(["Every discovery source is off.".to_owned()])
            .with_fix(
                "Start Covey with `mdns = true` in covey.toml and without `--no-mdns`, or name a \
                 computer under `peers` or `dns`.",
            );
    }
    let finding_count = sources.iter().filter(|source| source.found > 0).count();
    CheckView::new(kind, Verdict::Ok, "Discovery is on").with_evidence([format!(
        "{finding_count} of {} discovery sources find a computer.",
        sources.len()
    )])
}
