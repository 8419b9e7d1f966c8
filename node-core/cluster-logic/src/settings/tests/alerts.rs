//! Alert rules, and destinations of notifications.

use covey_types::{
    alert::Subject,
    ids::{Name, NodeId},
    metric::Metric,
};

use super::change;
use crate::settings::{
    AlertTargets, MailServer, MetricRuleError, MetricRules, SettingProblem, SettingTarget,
    Settings, SettingsError, SmtpUrl, public_value,
};

#[test]
fn rules_are_parsed_by_line_and_formatted_as_one_line() {
    let text = "\n late: agent shop/* queue  > 1_000 for 30s\nhot: node kitchen cpu > 80.5 for 5m;";

    let rules: MetricRules = text.parse().unwrap();

    let canonical = "late: agent shop/* queue > 1000 for 30s; hot: node kitchen cpu > 80.5 for 5m";
    assert_eq!(rules.to_string(), canonical);
    assert_eq!(canonical.parse(), Ok(rules));
    assert_eq!("".parse(), Ok(MetricRules::NONE));
}

#[test]
fn rule_covers_the_agents_or_the_node_that_it_names() {
    let text = "a: agent shop/* cpu > 1 for 1s; b: node kitchen cpu < 1 for 1s; c: node 0101010101 \
                cpu > 1 for 1s";
    let rules: MetricRules = text.parse().unwrap();
    let rule = |name: &str| rules.get(name.parse().unwrap()).unwrap();
    let agent = |name: &str| Subject::Agent(Name::new(name).unwrap());
    let node = NodeId([1; 32]);

    assert_eq!(
        [rule("a").metric(), rule("b").metric()],
        [Some(Metric::AgentCpu), Some(Metric::Cpu)]
    );
    assert!(rule("a").covers(&agent("shop/till")) && !rule("a").covers(&agent("till")));
    assert!(rule("b").covers(&Subject::Node(node)) && !rule("b").covers(&agent("kitchen")));
    assert!(rule("b").covers_node(node, "kitchen") && !rule("b").covers_node(node, "attic"));
    assert!(rule("c").covers_node(node, "attic"));
}

#[test]
fn error_of_a_rule_names_its_cause() {
    let error = |text: &str| text.parse::<MetricRules>().unwrap_err();
    let syntax = |text: &str| MetricRuleError::Syntax { rule: text.to_owned() };
    for invalid in [
        "late",
        "late agent worker queue > 100 for 30s",
        "late: agent worker queue > 100",
        "late: agent worker queue = 100 for 30s",
        "late: agent worker queue > many for 30s",
        "late: agent worker queue > inf for 30s",
        "late: agent a,b queue > 100 for 30s",
        "late: group worker queue > 100 for 30s",
        "late: agent worker queue > 100 for 30",
    ] {
        assert_eq!(error(invalid), syntax(invalid));
    }
    let duplicate_names = "a: node * cpu > 1 for 1s; a: node * cpu > 2 for 1s";
    assert_eq!(error(duplicate_names), MetricRuleError::Repeated { name: "a".parse().unwrap() });
}

/// Nodes of other versions may know other metrics, and all must apply a log entry alike.
#[test]
fn unknown_metric_is_rejected_by_the_proposing_node_alone() {
    for rules in ["a: node * queue > 1 for 1s", "cpu: node * cpu > 1 for 1s"] {
        let change = change(SettingTarget::Cluster, "alerts.rules", Some(rules));

        let problem = match Settings::check(&[change]) {
            Err(SettingsError::Invalid { problem, .. }) => problem,
            other => panic!("{other:?}"),
        };

        assert!(matches!(problem, SettingProblem::NotAlertRules { .. }), "{problem}");
        assert!(rules.parse::<MetricRules>().is_ok());
    }
}

#[test]
fn destinations_are_addresses_of_known_kinds() {
    let text = "https://a.example/hook?key=1 ntfy:http://b.example/topic mailto:ann@c.example";

    assert_eq!(text.parse::<AlertTargets>().unwrap().to_string(), text);
    for invalid in
        ["ftp://a.example", "https://", "ntfy:topic", "mailto:ann", "mailto:-t@a.example"]
    {
        assert!(invalid.parse::<AlertTargets>().is_err(), "{invalid}");
    }
}

#[test]
fn events_name_destinations_without_their_credentials() {
    let text = "https://bot:pass@a.example/T0/B1 ntfy:http://b.example:80/topic mailto:c@d.example";

    let redacted = public_value(&Name::new("alerts.notify").unwrap(), text.to_owned());

    assert_eq!(redacted, "https://a.example/… ntfy:http://b.example:80/… mailto:c@d.example");
}

#[test]
fn mail_server_has_login_host_port_and_sender() {
    let text = "smtps://ann@a.example:p@ss:/?@[::1]:2465?from=covey@a.example";
    let server: MailServer = text.parse().unwrap();

    let expected = SmtpUrl {
        has_implicit_tls: true,
        login: Some(("ann@a.example", "p@ss:/?")),
        host: "::1",
        port: Some(2_465),
        from: Some("covey@a.example"),
    };
    assert_eq!(server.url(), Some(expected));
    assert_eq!(server.to_string(), text);
    assert_eq!("".parse::<MailServer>().unwrap().url(), None);
    for invalid in ["a.example", "http://a.example", "smtp://ann@a.example", "smtp://a?tls=none"] {
        assert!(invalid.parse::<MailServer>().is_err(), "{invalid}");
    }
}

#[test]
fn events_name_the_mail_server_without_its_login() {
    let text = "smtp://ann:hidden@a.example:587?from=covey@a.example";

    let redacted = public_value(&Name::new("alerts.smtp").unwrap(), text.to_owned());

    assert_eq!(redacted, "smtp://a.example/…");
}
