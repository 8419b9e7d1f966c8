//! The list of settings, and their valid values.

use std::{collections::BTreeSet, time::Duration};

use crate::settings::{
    Level, Names, SCHEMA, ServerAddress, SettingKind, SettingProblem, SettingValue, parse_span,
    write_span,
};

#[test]
fn keys_are_unique_sorted_and_explained() {
    let keys: Vec<&str> = SCHEMA.iter().map(|setting| setting.key).collect();
    let sorted: BTreeSet<&str> = keys.iter().copied().collect();

    assert!(keys.iter().eq(sorted.iter()), "{keys:?}");
    for setting in SCHEMA {
        assert_eq!(setting.name().as_str(), setting.key);
        assert!(setting.doc.ends_with('.'), "{}", setting.key);
    }
    let titles: BTreeSet<&str> = SCHEMA.iter().map(|setting| setting.title).collect();
    assert!(titles.len() == SCHEMA.len() && !titles.contains(""), "{titles:?}");
}

#[test]
fn default_of_each_setting_is_valid() {
    for setting in SCHEMA {
        let default = setting.kind.default();

        assert_eq!(setting.kind.parse(&default.to_string()), Ok(default), "{}", setting.key);
    }
}

#[test]
fn values_are_read_by_kind_and_bounds() {
    let min = Duration::from_secs(1);
    let max = Duration::from_hours(2);
    let span = SettingKind::Duration { default: min, min, max };
    let count = SettingKind::Count { default: 5, min: 2, max: 9_000, unit: "" };
    let toggle = SettingKind::Boolean { default: false };
    let level = SettingKind::Level { default: Level::Info };

    assert_eq!(span.parse("90s"), Ok(SettingValue::Duration(Duration::from_secs(90))));
    assert_eq!(span.parse("7201s"), Err(SettingProblem::out_of_range(&"1s", &"2h")));
    assert_eq!(span.parse("999ms"), Err(SettingProblem::out_of_range(&"1s", &"2h")));
    assert_eq!(span.parse("90"), Err(SettingProblem::NotDuration));
    assert_eq!(count.parse("1_000"), Ok(SettingValue::Count(1_000)));
    assert_eq!(count.parse("9001"), Err(SettingProblem::out_of_range(&2, &9_000)));
    assert_eq!(count.parse("-3"), Err(SettingProblem::NotInteger));
    assert_eq!(toggle.parse("on"), Ok(SettingValue::Boolean(true)));
    assert_eq!(toggle.parse("yes"), Err(SettingProblem::NotBoolean));
    assert_eq!(level.parse("debug"), Ok(SettingValue::Level(Level::Debug)));
    assert_eq!(level.parse("loud"), Err(SettingProblem::NotLogLevel));
}

#[test]
fn name_patterns_are_exact_or_prefixes() {
    let names: Names = " ticker,shop/*, worker.* ".parse().unwrap();

    assert_eq!(names.to_string(), "ticker, shop/*, worker.*");
    let has = |name: &str| names.has(&name.parse().unwrap());
    assert!(has("ticker") && has("shop/till") && has("worker.2"));
    assert!(!has("tickers") && !has("shop") && !has("worker"));
    assert!("*".parse::<Names>().unwrap().has(&"any".parse().unwrap()));
    assert_eq!("".parse(), Ok(Names::NONE));
    for invalid in ["Ticker", "a b", "*a", "a/b/*", "a**"] {
        let kind = SettingKind::Names { default: Names::NONE };
        assert_eq!(kind.parse(invalid), Err(SettingProblem::NotNames), "{invalid}");
    }
}

#[test]
fn server_is_an_http_or_https_origin() {
    let kind = SettingKind::Server { default: ServerAddress::NONE };
    let address = |text: &str| match kind.parse(text) {
        Ok(SettingValue::Server(server)) => server.origin().map(str::to_owned),
        other => panic!("{text}: {other:?}"),
    };

    assert_eq!(address(""), None);
    assert_eq!(address("http://tempo.lan:4318/").as_deref(), Some("http://tempo.lan:4318"));
    assert_eq!(address("http://[::1]:4318").as_deref(), Some("http://[::1]:4318"));
    assert_eq!(address("https://tempo.lan").as_deref(), Some("https://tempo.lan"));
    for invalid in [
        "ftp://tempo.lan:4318",
        "tempo.lan:4318",
        "http://tempo.lan",
        "http://tempo.lan:0",
        "http://:4318",
        "http://::1:4318",
        "http://tempo.lan:4318/v1/traces",
        "http://a b:4318",
    ] {
        assert_eq!(kind.parse(invalid), Err(SettingProblem::NotServer), "{invalid}");
    }
}

#[test]
fn durations_are_formatted_in_the_largest_exact_unit() {
    let spans = [("0ms", 0), ("1500ms", 1_500), ("90s", 90_000), ("2h", 7_200_000)];

    for (text, ms) in spans {
        assert_eq!(write_span(Duration::from_millis(ms)), text);
        assert_eq!(parse_span(text), Some(Duration::from_millis(ms)));
    }
    assert_eq!(write_span(Duration::from_hours(48)), "2d");
    assert_eq!([parse_span("s"), parse_span("5"), parse_span("5y"), parse_span("")], [None; 4]);
    assert_eq!(parse_span(&format!("{}d", u64::MAX)), None);
}
