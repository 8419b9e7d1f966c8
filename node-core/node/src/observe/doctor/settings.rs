//! Checks of `covey doctor` for the configuration of this node: its ports, invalid settings, and
//! its discovery sources. A *source* is one way of finding other nodes, such as multicast, a
//! configured address, or a folder that the nodes of one machine share.

use covey_net::{Network, SourceKind, SourceReport, SourceState};

use super::{CheckKind, CheckView, DoctorFacts, Verdict, facts::port_usage};

/// Checks the bound ports against the configured ones.
pub(super) fn ports(facts: &DoctorFacts<'_>) -> CheckView {
    if let Some(failure) = check_listen_addresses(facts) {
        return failure;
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
                "Start Covey with an address of this computer as `listen` in covey.toml or \
                 `--listen`, or without either."
                    .to_owned(),
            );
            continue;
        };

        // Port 0 in the configuration accepts any free port.
        if port.configured_port == 0 || port.configured_port == bound_port {
            evidence.push(format!("Covey uses port {bound_port} {usage}."));
            continue;
        }

        verdict = verdict.max(Verdict::Warn);
        let configured_port = port.configured_port;
        let by = match facts
            .machine
            .owners
            .iter()
            .find(|(taken, _)| *taken == configured_port)
        {
            Some((_, program)) => format!(" by {program}"),
            None => String::new(),
        };
        evidence.push(format!(
            "Port {configured_port} is taken{by}, so Covey uses port {bound_port} {usage}."
        ));

        // A check has only one fix, and the fix for a missing port takes precedence.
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
        Verdict::Warn => "Another program uses one of Covey's ports",
        Verdict::Fail => "Covey couldn't open a port",
    };
    let check = CheckView::new(CheckKind::Port, verdict, title).with_evidence(evidence);
    match fix {
        Some(fix) => check.with_fix(fix),
        None => check,
    }
}

/// Returns a failed check if `listen` excludes every address of the active interfaces.
fn check_listen_addresses(facts: &DoctorFacts<'_>) -> Option<CheckView> {
    let active: Vec<_> = facts
        .evidence
        .interfaces
        .iter()
        .filter(|address| address.up)
        .collect();
    if active.is_empty() || active.iter().any(|address| facts.listens_on(address.ip)) {
        return None;
    }

    let title = "Covey accepts no connections from the network";
    let evidence = active.iter().map(|address| {
        format!("{} has {}, which `listen` leaves out.", address.interface, address.ip)
    });
    let fix = "Start Covey without `listen` in covey.toml and without `--listen`, or with an \
               address of this computer.";
    Some(
        CheckView::new(CheckKind::Port, Verdict::Fail, title)
            .with_evidence(evidence)
            .with_fix(fix),
    )
}

/// Checks for settings that were ignored.
pub(super) fn settings(facts: &DoctorFacts<'_>) -> CheckView {
    let kind = CheckKind::Settings;
    let unusable = &facts.config.unusable;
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
    let address_failures = describe_failures(sources, &[SourceKind::Address, SourceKind::Dns]);
    let folder_failures = describe_failures(sources, &[SourceKind::SameMachine]);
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
            "Remove what is there if it is not needed, or name another folder with `same_machine \
             = \"PATH\"` in covey.toml and start Covey again. Covey keeps trying the folder.",
        );
    }

    let is_searching = sources
        .iter()
        .any(|source| !matches!(source.state, SourceState::Off | SourceState::Failing));
    if !is_searching {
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

/// Returns a sentence for each failing source of the given `kinds`.
fn describe_failures(sources: &[SourceReport], kinds: &[SourceKind]) -> Vec<String> {
    let mut lines = Vec::new();
    for source in sources {
        if source.state == SourceState::Failing && kinds.contains(&source.kind) {
            let error = source.error.as_deref().unwrap_or("it does not work");
            lines.push(format!("{}: {error}.", source.target));
        }
    }
    lines
}
