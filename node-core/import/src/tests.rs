//! Variables, YAML, and plans of texts without a folder. The plans of real files are tested in
//! `covey_cli`, with their display.

use std::{collections::BTreeMap, path::Path};

use covey_types::{
    Name,
    agent::{AgentSpec, Program, Runtime},
};

use crate::{
    ClusterContents, ExistingAgent, FileFormat, ImportAccess, ImportComparison, ImportError,
    ImportNeed, ImportNoteKind, ImportOptions, ImportPlan, ImportedAgent, Yaml, plan_text,
    variables::Variables,
};

#[test]
fn aliases_cannot_multiply_or_deepen_a_document() {
    let read = |levels: usize, width: usize| {
        let line = |level: usize| {
            let aliases = vec![format!("*a{}", level - 1); width].join(", ");
            format!("a{level}: &a{level} [{aliases}]\n")
        };
        let lines: Vec<String> = (1..=levels).map(line).collect();
        Yaml::read(&format!("a0: &a0 x\n{}", lines.concat()), |text| Ok(text.to_owned())).map(drop)
    };

    assert_eq!(read(3, 10), Ok(()));
    assert_eq!(read(9, 10), Err("line 6: aliases repeat too many values".to_owned()));
    assert_eq!(read(100, 1), Err("line 65: values are nested more than 64 times".to_owned()));
}

#[test]
fn references_follow_the_rules_of_compose() {
    let environment = BTreeMap::from([("SET".to_owned(), "a".to_owned())]);
    let file = "# comment\nexport QUOTED=\"x $SET\\n\\$\" # more\nSET=b\nEMPTY=\nRAW='$SET'\n";
    let mut variables = Variables::new(environment, file).unwrap();

    for (text, expanded) in [
        ("$SET-${SET}$$SET", "a-a$SET"),
        ("${QUOTED}", "x a\n$"),
        ("$RAW", "$SET"),
        ("$2y$10 ^a$|b secret$", "$2y$10 ^a$|b secret$"),
        ("${EMPTY:-d}${EMPTY-d}${UNSET-d}", "dd"),
        ("${UNSET:-${SET}/x}", "a/x"),
        ("${SET:+yes}${EMPTY:+no}${EMPTY+yes}", "yesyes"),
    ] {
        assert_eq!(variables.expand(text).as_deref(), Ok(expanded), "{text}");
    }
    assert_eq!(variables.unset().count(), 0);
    assert_eq!(variables.expand("<$UNSET>").as_deref(), Ok("<>"));
    assert_eq!(variables.unset().collect::<Vec<_>>(), ["UNSET"]);
    for text in ["${5}", "${SET", "${SET!}", "${EMPTY:?gone}"] {
        assert!(variables.expand(text).is_err(), "{text}");
    }
}

#[test]
fn deeply_nested_references_are_refused() {
    let nested = |depth| format!("{}x{}", "${A:-".repeat(depth), "}".repeat(depth));
    let mut variables = Variables::default();

    assert!(variables.expand(&nested(65)).is_err());
    assert_eq!(variables.expand(&nested(64)).as_deref(), Ok("x"));
}

#[test]
fn environment_files_are_read_as_compose_reads_them() {
    let file = "\u{feff}A=1\r\nB: 2\nC='it\\'s\\n'\nD=0\nD=3\nE=$D # c\nF=\"a\" G=b\nH=x#y\n";

    let variables = Variables::new(BTreeMap::new(), file).unwrap();

    let values = ["A", "B", "C", "D", "E", "F", "G", "H"].map(|name| variables.get(name).unwrap());
    assert_eq!(values, ["1", "2", "it's\\n", "3", "3", "a", "b", "x#y"]);
}

#[test]
fn configuration_of_an_assistant_is_read_as_editors_read_it() {
    let text = r#"{ // Servers
        "mcpServers": {
            "hub": { "command": "hub", "env": { "RETRIES": 3 }, "disabled": false, },
            /* Not in use. */ "old": { "command": "old", "disabled": true },
            "far": { "serverUrl": "https://example.org/mcp?key=7" },
        },
    }"#;
    let name = Path::new("mcp.json");

    let plan = plan_text(name, text.to_owned(), &ImportOptions::default()).unwrap();

    assert_eq!(FileFormat::of(name, text), Some(FileFormat::Assistant));
    assert_eq!(plan.agents.len(), 1);
    assert!(
        matches!(&plan.agents[0].spec.runtime, Runtime::Program(it) if it.env["RETRIES"] == "3")
    );
    let left_out = plan
        .notes
        .0
        .iter()
        .filter(|note| note.kind == ImportNoteKind::LeftOut);
    assert_eq!(left_out.flat_map(|note| note.services.clone()).collect::<Vec<_>>(), ["far", "old"]);
}

#[test]
fn exponential_expansion_is_refused_before_it_fills_the_memory() {
    let lines = (1..60).map(|line| format!("V{line}=$V{0}$V{0}\n", line - 1));
    let file = format!("V0=xx\n{}", lines.collect::<String>());

    let message = Variables::new(BTreeMap::new(), &file).unwrap_err();

    assert!(message.contains("more than"), "{message}");
}

#[test]
fn own_keys_take_precedence_over_merged_ones() {
    let text = "a: &a { x: 1, y: 1 }\nb: &b { y: 2, z: 2 }\nc: { <<: [*a, *b], x: 3 }\n";
    let root = Yaml::read(text, |text| Ok(text.to_owned())).unwrap();

    let merged = root.get("c").unwrap().pairs();

    let merged: Vec<_> = merged.iter().map(|(key, value)| (&**key, value.text())).collect();
    assert_eq!(merged, [("x", Some("3")), ("y", Some("1")), ("z", Some("2"))]);
}

#[test]
fn format_is_recognized_by_name_and_keys() {
    for (name, text, format) in [
        ("stack.yml", "services: {}", Some(FileFormat::Compose)),
        ("compose.yaml", "services: [", Some(FileFormat::Compose)),
        ("release.yaml", "steps: {}", Some(FileFormat::Workflow)),
        ("release.json", r#"{ "steps": {} }"#, Some(FileFormat::Workflow)),
        (".mcp.json", r#"{ "mcpServers": {} }"#, Some(FileFormat::Assistant)),
        ("Procfile", "web: serve", Some(FileFormat::Procfile)),
        ("package.json", "{}", None),
        ("hello.py", "services: 1", None),
    ] {
        assert_eq!(FileFormat::of(Path::new(name), text), format, "{name}");
    }
}

#[test]
fn text_that_needs_its_folder_is_refused() {
    for (name, text) in [
        ("compose.yaml", "name: a\nservices: { a: { image: x, volumes: ['./data:/data'] } }"),
        ("compose.yaml", "name: a\nservices: { a: { image: x, env_file: a.env } }"),
        ("compose.yaml", "name: a\nservices: { a: { build: . } }"),
        ("Procfile", "web: serve"),
        ("mcp.json", r#"{ "servers": { "a": { "command": "files", "args": ["."] } } }"#),
    ] {
        let error = plan_text(Path::new(name), text.to_owned(), &ImportOptions::default());

        assert!(error.unwrap_err().message.contains("beside the file"), "{text}");
    }
}

#[test]
fn missing_variables_are_named_with_a_plan_and_with_an_error() {
    let options = ImportOptions::default();

    let plan = compose("services: { a: { image: 'x', user: '${WHO}' } }", &options).unwrap();
    let error = compose("services: { a: { image: 'x:${TAG:?}' } }", &options).unwrap_err();

    let needs: Vec<_> = plan.notes.0.into_iter().filter_map(|note| note.need).collect();
    assert_eq!(needs, [ImportNeed::Variable { name: "WHO".to_owned() }]);
    assert_eq!(error.variables, ["TAG"]);
}

#[test]
fn each_prefix_gives_a_project_of_its_own() {
    let text = "services: { db: { image: x, volumes: ['data:/data'] } }";
    let prefix = Some(Name::new("new").unwrap());
    let first = compose(text, &ImportOptions::default()).unwrap();

    let second = compose(text, &ImportOptions { prefix, ..ImportOptions::default() }).unwrap();

    let comparison = cluster_of(&first).compare(&second);
    assert_eq!(summary(&comparison), ["Add new-db"]);
    assert!(comparison.obstacles.is_empty());
    assert!(second.agents[0].spec.data.is_some() && !second.agents[0].is_pinned());
}

#[test]
fn second_apply_changes_nothing_whatever_the_cluster_has_chosen() {
    let text = "services: { db: { image: x, ports: ['5432'], environment: { DB_PASSWORD: a } } }";
    let plan = compose(text, &ImportOptions::default()).unwrap();
    let mut cluster = cluster_of(&plan);
    let ExistingAgent { spec, on, .. } = &mut cluster.agents[0];
    spec.ports[0].number = Some(20_001);
    let mut images = spec.runtime.images();
    images
        .values_mut()
        .for_each(|image| image.digest = Some(format!("sha256:{}", "0".repeat(64))));
    spec.runtime.add_missing_pins(&images);
    *on = Some("desk".to_owned());

    assert_eq!(summary(&cluster.compare(&plan)), ["Keep db"]);

    let text = text.replace("PASSWORD: a", "PASSWORD: horse");
    let comparison = cluster.compare(&compose(&text, &ImportOptions::default()).unwrap());
    assert_eq!(summary(&comparison), ["Change db"]);
    assert_eq!(comparison.steps[0].changes[0].field, "runtime.services.db.env.DB_PASSWORD");
    assert!(!format!("{:?}", comparison.steps[0].changes).contains("horse"));
}

#[test]
fn file_changes_and_removes_only_its_own_agents_and_schedules() {
    let plan = |name: &str, agent: &str| {
        let text = format!(
            "name: {name}\nx-covey:\n  agents:\n    {agent}: {{ runtime: {{ kind: builtin, agent: echo }} }}\n  \
             schedules:\n    {agent}: {{ cron: '@daily', job: {{ command: [date] }} }}"
        );
        compose(&text, &ImportOptions::default()).unwrap()
    };
    let cluster = cluster_of(&plan("lab", "a"));

    let renamed = summary(&cluster.compare(&plan("lab", "b")));
    assert_eq!(renamed, ["Add b", "Add lab/b", "Remove lab/a", "Remove a"]);
    assert_eq!(summary(&cluster.compare(&plan("la", "b"))), ["Add b", "Add la/b"]);
    assert_eq!(summary(&cluster.compare(&plan("other", "a"))), ["Replace a", "Add other/a"]);
}

#[test]
fn comparison_names_taken_ports_unknown_computers_and_missing_secrets() {
    let services = "services: { web: { image: x, ports: ['8080:80'] } }";
    let first = compose(&format!("name: a\n{services}"), &ImportOptions::default()).unwrap();
    let text = format!(
        "name: b\n{services}\nx-covey:\n  project: {{ on: attic }}\n  schedules:\n    \
         s: {{ cron: '@daily', job: {{ command: [date], secrets: [KEY] }} }}"
    );

    let comparison =
        cluster_of(&first).compare(&compose(&text, &ImportOptions::default()).unwrap());

    assert_eq!(
        comparison.obstacles,
        [
            "b: the cluster has no computer attic",
            "b: port 8080 belongs to a; publish a different one"
        ]
    );
    assert_eq!(comparison.missing_secrets[0].as_str(), "KEY");
}

#[test]
fn misspelled_field_of_the_extension_is_refused() {
    for (extension, field) in [
        ("agent: {}", "agent"),
        ("project: { placment: {} }", "placment"),
        ("agents: { a: { runtime: { kind: program, command: [a], foldr: /a } } }", "foldr"),
        ("schedules: { a: { cron: '@daily', job: { comand: [a] } } }", "comand"),
    ] {
        let text = format!("services: {{ web: {{ image: x }} }}\nx-covey: {{ {extension} }}");

        let message = compose(&text, &ImportOptions::default()).unwrap_err().message;

        assert!(message.contains(field), "{message}");
    }
}

#[test]
fn sync_replication_is_planned_and_exported() {
    let options = ImportOptions::default();
    let plan = |port: &str, extension: &str| {
        let service = format!("{{ image: x, ports: ['{port}'] }}");
        compose(&format!("services: {{ web: {service} }}\nx-covey: {{ {extension} }}"), &options)
    };
    let contradiction = "sync_replication: false, project: { data: { synchronous: true } }";

    let on = plan("7000:7777", "sync_replication: true").unwrap();
    let off = plan("7000:7777", "sync_replication: false").unwrap();

    assert!(on.agents[0].spec.is_synchronous() && !off.agents[0].spec.is_synchronous());
    assert!(cluster_of(&on).export().text.contains("synchronous: true"));
    assert!(plan("7000:7777", contradiction).is_err());
    let refusal = plan("5432:5432", "sync_replication: true").unwrap_err().message;
    assert!(refusal.contains("HTTP port"), "{refusal}");
}

#[test]
fn part_of_a_volume_is_refused() {
    let mount = "{ source: data, target: /data, volume: { subpath: db } }";
    let text = format!("services: {{ db: {{ image: x, volumes: [{mount}] }} }}");

    let message = compose(&text, &ImportOptions::default()).unwrap_err().message;

    assert!(message.contains("`subpath` is not supported"), "{message}");
}

#[test]
fn misspelled_volume_is_refused() {
    let text = "services: { db: { image: x, volumes: ['dta:/data'] } }\nvolumes: { data: {} }";

    let message = compose(text, &ImportOptions::default()).unwrap_err().message;

    assert!(message.contains("dta is not among"), "{message}");
}

#[test]
fn comparison_names_the_volume_that_a_renamed_service_leaves_behind() {
    let plan = |service: &str| {
        let text = format!("name: a\nservices: {{ {service}: {{ image: x, volumes: [/data] }} }}");
        compose(&text, &ImportOptions::default()).unwrap()
    };

    let comparison = cluster_of(&plan("db")).compare(&plan("store"));

    let changes = &comparison.steps[0].changes;
    assert!(changes.iter().any(|change| change.field == "volume db.data"), "{changes:?}");
}

#[test]
fn export_keeps_texts_that_yaml_or_compose_would_change() {
    let texts =
        ["", "${PORT}", "$$", "a: b # c", "null", "On", "022", "1e3", "a\n\t\"\\\u{85}é", "- x"];
    let command: Vec<String> = ["echo"].into_iter().chain(texts).map(str::to_owned).collect();
    let env = [("API_TOKEN".to_owned(), "true".to_owned()), ("a/~ b".to_owned(), "1".to_owned())];
    let program = Program { command, env: env.into(), ..Program::default() };
    let spec = AgentSpec::new(Name::new("2048").unwrap(), Runtime::Program(program));
    let agents = vec![ExistingAgent { spec, on: Some("no".to_owned()), is_stopped: true }];
    let cluster = ClusterContents { agents, ..ClusterContents::default() };

    let text = cluster.export().text;

    let plan = compose(&text, &ImportOptions::default()).unwrap();
    assert_eq!(cluster_of(&plan).agents, cluster.agents, "{text}");
    assert!(!text.contains("limits"), "defaults are left out: {text}");
}

#[test]
fn environment_file_sees_the_variables_of_earlier_files() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    std::fs::write(&file, "services: { web: { image: x, env_file: [a, b] } }").unwrap();
    std::fs::write(folder.path().join("a"), "HOST=db\nNUMBER=4").unwrap();
    std::fs::write(folder.path().join("b"), "NUMBER=5\nURL=http://${HOST}:$NUMBER").unwrap();

    let plan = crate::plan_file(&file, &ImportOptions::default()).unwrap();

    let services = &plan.agents[0].spec.compose_project().unwrap().services;
    assert_eq!(services["web"].env["URL"], "http://db:5");
}

#[test]
fn variables_stay_in_the_specification_and_those_of_the_shell_are_listed() {
    let text = "services: { db: { image: x, command: '${ARG}', environment: { \
                A: 'at ${OUTSIDE}', DB_PASSWORD: horse, PASSED: null } } }
x-covey: { schedules: { backup: { cron: '0 2 * * *', job: { command: [restic], secrets: [S3] } } } }";
    let environment =
        ["ARG", "OUTSIDE", "PASSED", "UNUSED"].map(|it| (it.to_owned(), "x".to_owned()));

    let options = ImportOptions { environment: environment.into(), ..ImportOptions::default() };
    let plan = compose(text, &options).unwrap();

    let agent = &plan.agents[0];
    let env = &agent.spec.compose_project().unwrap().services["db"].env;
    assert_eq!(Vec::from_iter(env.values()), ["at x", "horse", "x"]);
    assert_eq!((agent.secrets.len(), agent.spec.secrets.len()), (0, 0));
    let listed =
        ["ARG", "OUTSIDE", "PASSED"].map(|it| ImportAccess::Variable { name: it.to_owned() });
    assert!(agent.access.ends_with(&listed), "{:?}", agent.access);
    assert!(
        plan.notes
            .0
            .iter()
            .any(|note| note.text == "schedule db/backup: it gets the secret S3")
    );

    let export = cluster_of(&plan).export();
    assert!(export.warnings[0].starts_with("Keep this file private"), "{export:?}");
    assert!(export.omissions[0].ends_with("the secrets S3."), "{export:?}");
}

#[test]
fn remote_server_is_left_out_with_advice_and_without_its_key() {
    let text = r#"{ "mcpServers": {
        "far": { "url": "https://a.example/mcp", "headers": { "Authorization": "Bearer horse" } }
    } }"#;

    let plan =
        plan_text(Path::new("mcp.json"), text.to_owned(), &ImportOptions::default()).unwrap();

    let notes = format!("{:?}", plan.notes);
    assert!(plan.agents.is_empty());
    assert!(notes.contains("does not share remote MCP servers"), "{notes}");
    assert!(!notes.contains("horse"), "{notes}");
}

#[test]
fn printed_plan_has_no_value_of_a_variable() {
    let text = r#"{ "mcpServers": { "hub": { "command": "hub", "env": { "PAT": "horse" } } } }"#;

    let plan =
        plan_text(Path::new("mcp.json"), text.to_owned(), &ImportOptions::default()).unwrap();

    assert!(serde_json::to_string(&plan).unwrap().contains("horse"));
    assert!(
        !serde_json::to_string(&plan.without_secrets())
            .unwrap()
            .contains("horse")
    );
}

fn compose(text: &str, options: &ImportOptions) -> Result<ImportPlan, ImportError> {
    let name = if text.trim_start().starts_with("name:") {
        ""
    } else {
        "name: db\n"
    };
    plan_text(Path::new("compose.yaml"), format!("{name}{text}"), options)
}

/// Returns an empty cluster after `plan` was applied.
pub(crate) fn cluster_of(plan: &ImportPlan) -> ClusterContents {
    let existing = |agent: &ImportedAgent| ExistingAgent {
        spec: agent.spec.clone(),
        on: agent.on.clone(),
        is_stopped: agent.is_stopped,
    };
    let text = |agent: &ImportedAgent| Some((agent.spec.name.clone(), agent.sources.clone()?));
    let secrets = plan.agents.iter().flat_map(|agent| agent.secrets.clone());
    ClusterContents {
        agents: plan.agents.iter().map(existing).collect(),
        schedules: plan.schedules.clone(),
        computers: Vec::new(),
        texts: plan.agents.iter().filter_map(text).collect(),
        node: None,
        addresses: [].into(),
        computer_addresses: Vec::new(),
        secrets: secrets.map(|secret| (secret.name, Some(secret.value))).collect(),
    }
}

/// Returns action and name of each step.
pub(crate) fn summary(comparison: &ImportComparison) -> Vec<String> {
    comparison
        .steps
        .iter()
        .map(|step| format!("{:?} {}", step.action, step.name))
        .collect()
}
