//! Tests that each state of the set-up leads to its next step, and that secrets stay secret.

use std::{collections::BTreeMap, net::Ipv4Addr};

use clap::Parser as _;
use covey_domain::{DnsFieldView, DnsProviderView};
use covey_node::control::{AddressNetwork, AddressStatus};
use covey_node_logic::node::ServiceAddressView;
use covey_types::{
    Name, NodeId, Wall,
    address::{AddressComputerView, AddressState, AddressView},
    domain::{DomainCertificateView, DomainName, DomainState, DomainView},
};

use super::{domain::is_certified, overview, provider};
use crate::{
    args::{AddressVerb, Covey, Verb},
    text::NodeNameTable,
};

const DAY_MS: u64 = 86_400_000;
const NOW: Wall = Wall(0);
const DESK: NodeId = NodeId([1; 32]);

#[test]
fn each_state_of_the_set_up_ends_with_the_next_step() {
    let down = AddressView { state: AddressState::Down, holder: None, ..held() };
    let taken =
        AddressView { state: AddressState::Conflict, stack: Name::new("dns").ok(), ..held() };

    for (addresses, domain, step) in [
        (vec![], None, "in 10.0.0.0/24 outside that range, and run:\n  covey address set IP"),
        (vec![], Some(ready()), "covey address set IP"),
        (vec![down], None, "run `covey address` again."),
        (vec![held(), taken], None, "covey address set IP --stack dns"),
        (vec![held()], None, "covey address domain DOMAIN --provider PROVIDER"),
        (vec![held()], Some(failed()), overview::AFTER_FAILURE),
        (
            vec![held()],
            Some(ready()),
            "*.a.org  A  10.0.0.9\nThen test it with `covey address check`.",
        ),
    ] {
        let text = overview_of(&status(addresses, domain));

        assert!(text.ends_with(step), "{text}");
    }
}

#[test]
fn overview_names_the_stand_ins_and_each_command_once() {
    let of_stack = AddressView { stack: Name::new("dns").ok(), ..held() };

    let text = overview_of(&status(vec![held(), of_stack], Some(ready())));

    assert!(text.contains("held by desk\n  nas can take over\n  pi needs the helper\n"), "{text}");
    assert!(text.contains("can renew it: desk"), "{text}");
    assert_eq!(text.matches("Run this once on pi:\n  sudo allow\n").count(), 1, "{text}");
}

#[test]
fn overview_stops_asking_for_the_record_once_a_name_works() {
    for (url, asks) in [
        ("http://10.0.0.9:8080", true),
        ("https://photos.old.a.org", true),
        ("https://photos.a.org", false),
    ] {
        let mut status = status(vec![held()], Some(ready()));
        status
            .services
            .push(ServiceAddressView { url: url.to_owned(), ..photos() });

        assert_eq!(overview_of(&status).contains("Create this record"), asks, "{url}");
    }
}

#[test]
fn wait_ends_with_the_reason_and_the_state_of_the_old_certificate() {
    let error = is_certified(&failed(), NOW).unwrap_err().to_string();
    let late_error = is_certified(&failed(), Wall(90 * DAY_MS)).unwrap_err().to_string();

    for part in ["The token is wrong.", "again in 2m", "stays in use"] {
        assert!(error.contains(part), "{error}");
    }
    assert!(late_error.contains("has expired") && !late_error.contains("stays"), "{late_error}");
}

#[test]
fn wait_outlasts_an_earlier_error_but_not_the_last_issuer() {
    let retry = DomainView { state: DomainState::Requesting, ..failed() };

    assert!(!is_certified(&retry, NOW).unwrap());
    assert!(is_certified(&DomainView { issuers: Vec::new(), ..retry }, NOW).is_err());
    assert!(is_certified(&ready(), NOW).unwrap());
}

#[test]
fn service_on_the_internet_lists_the_steps_at_router_and_provider() {
    let text = overview::service(&photos(), &status(vec![held()], Some(ready())));

    assert!(text.contains("Free it. Run `covey doctor`."), "{text}");
    for part in ["choose: 81\n", "port 443 to 10.0.0.9", "point photos.a.org", "--no-internet"] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn wrong_options_are_refused_without_repeating_a_secret() {
    let check = |keys: &[&str]| {
        let pairs = keys.iter().map(|key| ((*key).to_owned(), "hunter2".to_owned()));
        provider::check_options(&untested_provider(), pairs.collect())
    };

    assert_eq!(check(&["server"]).unwrap().len(), 1);
    for (keys, advice) in [
        (vec!["server", "token"], "Covey asks for it"),
        (vec!["hunter2"], "takes --option server=VALUE [--option port=53]"),
        (vec!["server", "server"], "twice"),
        (vec!["port"], "add `--option server=VALUE`"),
    ] {
        let error = check(&keys).unwrap_err().to_string();

        assert!(error.contains(advice) && !error.contains("hunter2"), "{error}");
    }
}

#[test]
fn secrets_are_read_one_per_line_in_the_listed_order() {
    let secrets = provider::parse_secrets(&untested_provider(), " one \r\ntwo\n\n").unwrap();

    assert_eq!((secrets["token"].reveal(), secrets["key"].reveal()), ("one", "two"));
    for input in ["", "one", "one\ntwo\nthree"] {
        let error = provider::parse_secrets(&untested_provider(), input).unwrap_err();
        assert!(error.to_string().ends_with("TOKEN, KEY"), "{error}");
    }
}

#[test]
fn list_marks_a_provider_that_is_not_tested() {
    let text = provider::list(&[untested_provider()]);

    assert!(text.contains("Example  no ") && text.contains("never been tried"), "{text}");
}

#[test]
fn remove_means_the_address_and_not_the_domain() {
    let covey = Covey::try_parse_from(["covey", "address", "remove"]).unwrap();

    assert!(matches!(covey.verb, Verb::Address { verb: Some(AddressVerb::Rm { stack: None }) }));
}

fn overview_of(status: &AddressStatus) -> String {
    overview::text(status, &NodeNameTable::with_name(DESK, "desk"), NOW)
}

fn status(addresses: Vec<AddressView>, domain: Option<DomainView>) -> AddressStatus {
    let networks = vec![AddressNetwork { subnet: "10.0.0.0/24".to_owned(), router: None }];
    AddressStatus { addresses, domain, services: Vec::new(), networks }
}

fn held() -> AddressView {
    let computer = |seed: u8, name: &str, command: Option<&str>| AddressComputerView {
        node: NodeId([seed; 32]),
        name: name.to_owned(),
        obstacle: command.map(|_| "needs the helper".to_owned()),
        command: command.map(str::to_owned),
        caveat: None,
    };

    AddressView {
        ip: Ipv4Addr::new(10, 0, 0, 9),
        stack: None,
        state: AddressState::Held,
        holder: Some(DESK),
        text: "held by desk".to_owned(),
        note: None,
        computers: vec![
            computer(1, "desk", None),
            computer(2, "nas", None),
            computer(3, "pi", Some("sudo allow")),
        ],
    }
}

fn photos() -> ServiceAddressView {
    ServiceAddressView {
        name: Name::new("photos").unwrap(),
        url: "https://photos.a.org".to_owned(),
        port: Some(80),
        ports: vec![80, 81],
        is_on_internet: true,
        note: Some("Free it.".to_owned()),
        command: Some("covey doctor".to_owned()),
    }
}

fn ready() -> DomainView {
    let name = DomainName::new("a.org").unwrap();
    let certificate = DomainCertificateView {
        domain: name.clone(),
        issued: NOW,
        expires: Wall(90 * DAY_MS),
        renews: Wall(60 * DAY_MS),
    };

    DomainView {
        name,
        provider: "example".to_owned(),
        options: BTreeMap::new(),
        acme_url: String::new(),
        state: DomainState::Ready,
        certificate: Some(certificate),
        error: None,
        next_attempt: None,
        issuers: vec![DESK],
    }
}

fn failed() -> DomainView {
    DomainView {
        state: DomainState::Failed,
        error: Some("The token is wrong.".to_owned()),
        next_attempt: Some(Wall(120_000)),
        ..ready()
    }
}

fn untested_provider() -> DnsProviderView {
    let field = |key: &str, is_secret: bool, default: Option<&str>| DnsFieldView {
        key: key.to_owned(),
        label: key.to_uppercase(),
        is_secret,
        default: default.map(str::to_owned),
    };

    DnsProviderView {
        id: "example".to_owned(),
        name: "Example".to_owned(),
        is_tested: false,
        fields: vec![
            field("server", false, None),
            field("port", false, Some("53")),
            field("token", true, None),
            field("key", true, None),
        ],
    }
}
