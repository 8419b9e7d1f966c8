//! Only the domain makes a healthy holder lose the cluster's address (A2).

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{Command, node::DomainCommand};
use covey_types::{
    domain::{DomainAccess, DomainSettings, WildcardCertificate},
    secret::SecretValue,
};

use super::{
    assert_all_show,
    home::{Home, SOON},
    with_cluster_address,
};

#[test]
fn holder_without_port_443_is_displaced_once_for_every_seed() {
    with_cluster_address("address::domain::holder_without", |home, first| {
        home.computers[first].is_web_port_taken = true;
        home.run_for(SOON);
        assert_eq!(home.holder(), first, "without a domain, the port does not matter");

        obtain_certificate(home);
        home.computers[first].is_web_port_taken = false;
        home.run_for(SOON);

        assert_ne!(home.holder(), first);
        assert_eq!((home.raises, home.downtime), (1, Duration::ZERO));
        assert_all_show(home, home.holder());
    });
}

#[test]
fn port_that_is_taken_briefly_or_everywhere_moves_nothing_for_every_seed() {
    with_cluster_address("address::domain::port_that", |home, first| {
        obtain_certificate(home);

        for is_taken in [true, false, true, false] {
            home.computers[first].is_web_port_taken = is_taken;
            home.run_for(Duration::from_secs(3));
        }
        for computer in &mut home.computers {
            computer.is_web_port_taken = true;
        }
        home.run_for(SOON);

        assert_eq!((home.holder(), home.raises), (first, 0));
    });
}

fn obtain_certificate(home: &mut Home) {
    let secret = || SecretValue::new("correct horse".to_owned()).unwrap();
    let settings = DomainSettings {
        name: "example.org".parse().unwrap(),
        provider: "desec".to_owned(),
        options: BTreeMap::new(),
        acme_url: "https://authority.example/".to_owned(),
        acme_root: None,
    };
    let secrets = BTreeMap::from([("token".to_owned(), secret())]);
    let access = DomainAccess { secrets, account_key: secret() };
    change(home, 0, DomainCommand::Configure { settings, access });

    let issuer = (0..home.computers.len())
        .find(|index| home.node(*index).is_domain_attempt_due())
        .unwrap();
    change(home, issuer, DomainCommand::Begin(home.node(issuer).domain_round().unwrap()));

    let issued = home.node(issuer).trusted_time();
    let expires = issued + Duration::from_hours(24);
    let result = Ok(WildcardCertificate { pem: secret(), issued, expires });
    let round = home.node(issuer).domain_round().unwrap();
    change(home, issuer, DomainCommand::End { round, result });
}

fn change(home: &mut Home, index: usize, command: DomainCommand) {
    home.run(index, Command::Domain(Box::new(command)));
    home.run_for(SOON);
}
