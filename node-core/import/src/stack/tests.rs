//! Stored texts of stacks, in folders that do not exist on this computer.

use std::path::Path;

use covey_types::{
    agent::{ProjectDocument, Runtime},
    secret::{SecretName, SecretValue},
};

use super::{StackSources, env_file::assign};
use crate::{
    ClusterContents, DiskAccess, ImportOptions, ImportPlan, plan_file, plan_text,
    tests::{cluster_of, summary},
    variables::Variables,
};

const TEXT: &str = "services:
  web:
    image: wiki:${TAG}
    env_file: web.env
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
      # OLD_TOKEN: correct
      API_KEY: horse
";

#[test]
fn stored_text_gives_the_same_stack_and_shows_no_value_of_an_environment_file() {
    let mut sources = sources("/srv/wiki");
    sources.environment.insert("UNUSED".to_owned(), "private".to_owned());

    let plan = plan(&sources);

    let agent = &plan.agents[0];
    let stored = agent.sources.as_ref().unwrap();
    assert_eq!(stored.stack().as_ref(), Some(agent));
    assert!(!stored.encode().contains("private"));

    let variables = stored.variables(&agent.spec);
    let shown: Vec<_> = variables.iter().map(|it| (&*it.name, it.value.as_deref())).collect();
    assert_eq!(shown, [("DB_PASSWORD", None), ("TAG", Some("1")), ("LOGIN", None)]);

    let diffs = StackSources::default().diff(stored, &[&agent.spec]);
    let json = serde_json::to_string(&plan.without_secrets()).unwrap();
    let public = format!("{json}{diffs:?}{:?}", agent.spec.to_redacted());
    for password in ["battery", "staple"] {
        assert!(!public.contains(password), "{password}: {public}");
    }
}

#[test]
fn error_names_the_file_to_supply() {
    let mut sources = sources("/srv/wiki");
    sources.files.remove(Path::new("/srv/wiki/web.env"));

    let error = plan_file(&sources.file, &sources.options(DiskAccess::None)).unwrap_err();

    assert_eq!(error.unreadable.unwrap(), Path::new("/srv/wiki/web.env"));
}

#[test]
fn name_of_a_stack_is_never_guessed() {
    let text = "services: { web: { image: x } }".to_owned();

    let error = plan_text(Path::new("compose.yaml"), text, &ImportOptions::default());

    assert!(error.unwrap_err().message.contains("needs a name"));
}

#[test]
fn edit_is_shown_as_lines_and_not_as_fields() {
    let mut sources = sources("/srv/wiki");
    let cluster = cluster_of(&plan(&sources));
    sources.set_variable(Path::new(".env"), "TAG", Some("2"));

    let step = cluster.compare(&plan(&sources)).steps.remove(0);

    let lines: Vec<String> = step.diffs[0].hunks[0].iter().map(ToString::to_string).collect();
    assert_eq!(lines, ["- TAG=1", "+ TAG=2"]);
    assert_eq!(step.changes, []);
}

#[test]
fn other_origin_and_unsaved_edits_need_consent() {
    let mut changed = sources("/shop/docker");
    let mut cluster = cluster_of(&plan(&changed));
    changed.set_variable(Path::new(".env"), "TAG", Some("2"));
    let question = |cluster: &ClusterContents, sources: &StackSources| {
        let comparison = cluster.compare(&plan(sources));
        assert_eq!(summary(&comparison), ["Replace docker"]);
        comparison.steps[0].question.clone().unwrap()
    };

    assert_eq!(summary(&cluster.compare(&plan(&changed))), ["Change docker"]);
    assert!(question(&cluster, &sources("/blog/docker")).contains("/shop/docker"));

    let spec = &mut cluster.agents[0].spec;
    let document = ProjectDocument { is_edited: true, ..spec.document().unwrap().clone() };
    spec.set_document(Some(document));
    assert!(question(&cluster, &changed).contains("not saved"));
}

#[test]
fn missing_variable_does_not_empty_its_stored_value() {
    let mut sources = sources("/srv/wiki");
    let cluster = cluster_of(&plan(&sources));
    sources.set_variable(Path::new(".env"), "DB_PASSWORD", None);

    let comparison = cluster.compare(&plan(&sources));

    assert!(comparison.obstacles[0].contains("DB_PASSWORD is not set"), "{comparison:?}");
}

#[test]
fn edit_keeps_outside_changes_and_a_file_names_those_that_it_undoes() {
    let mut sources = sources("/srv/wiki");
    let mut cluster = cluster_of(&plan(&sources));
    let rotated = SecretValue::new("rotated".to_owned()).unwrap();
    let key: SecretName = "wiki/web/API_KEY".parse().unwrap();
    let stored = &mut cluster.agents[0].spec;
    let Runtime::Project(project) = &mut stored.runtime else {
        panic!()
    };
    let service = project.services.get_mut("web").unwrap();
    service.env.remove("API_KEY");
    service.secrets.push(key.clone());
    stored.secrets.push(key.clone());
    stored.limits.memory_mib = 300;
    cluster.secrets.insert(key, Some(rotated.clone()));
    sources.set_variable(Path::new(".env"), "TAG", Some("2"));
    let mut edit = plan(&sources);
    edit.agents[0].keep_secrets(&cluster.agents[0].spec);

    let undone = cluster.compare(&edit).steps.remove(0).changes;
    cluster.keep_outside_changes(&mut edit.agents[0]);

    let fields: Vec<&str> = undone.iter().map(|change| &*change.field).collect();
    assert_eq!(fields, ["limits.memory_mib", "secret wiki/web/API_KEY"]);
    let agent = &edit.agents[0];
    let Runtime::Project(project) = &agent.spec.runtime else {
        panic!("{agent:?}")
    };
    assert_eq!((&*project.services["web"].image, agent.spec.limits.memory_mib), ("wiki:2", 300));
    assert_eq!(agent.secrets[0].value, rotated);
}

#[test]
fn inline_config_is_a_secret_and_an_external_one_is_refused() {
    let read = |definition: &str| {
        let service = "{ image: x, configs: [{ source: a, target: /a, mode: 0440 }] }";
        let text =
            format!("name: a\nservices: {{ web: {service} }}\nconfigs: {{ a: {definition} }}");
        plan_text(Path::new("compose.yaml"), text, &ImportOptions::default())
    };

    let agent = read("{ content: horse }").unwrap().agents.remove(0);

    let Runtime::Project(project) = &agent.spec.runtime else {
        panic!("{agent:?}")
    };
    assert_eq!(project.services["web"].files[0].mode, 0o440);
    assert_eq!(agent.secrets[0].value.reveal(), "horse");
    assert!(read("{ external: true }").unwrap_err().message.contains("configs.a"));
}

#[test]
fn closing_bracket_may_be_aligned_with_its_key() {
    let text = "a:\n  b: [\n    'x',\n  ]\n  c: {\n    'y': 'z'\n  }\n  d: |\n    [\n    ]\n";

    let value = crate::Yaml::read(text, |text| Ok(text.to_owned())).unwrap().to_json();

    assert_eq!(value["a"], serde_json::json!({ "b": ["x"], "c": { "y": "z" }, "d": "[\n]\n" }));
}

#[test]
fn assignment_keeps_other_lines_and_any_value() {
    let text = "# A=0\nB='x\nA=1'\nexport A=\"two\nlines\"\nC=3";

    assert_eq!(assign(text, "A", Some("2")), "# A=0\nB='x\nA=1'\nexport A=2\nC=3");
    assert_eq!(assign(text, "A", None), "# A=0\nB='x\nA=1'\nC=3");
    for value in ["", "a b #c", "$B ${C} $$", "it's \"\\n\"\r\né"] {
        let variables = Variables::new([].into(), &assign(text, "D", Some(value))).unwrap();
        assert_eq!((variables.get("C"), variables.get("D")), (Some("3"), Some(value)));
    }
}

fn sources(folder: &str) -> StackSources {
    let file = Path::new(folder).join("compose.yaml");
    let mut sources = StackSources { file, folder: folder.into(), ..StackSources::default() };
    sources.set_file(Path::new("compose.yaml"), TEXT.to_owned());
    sources.set_file(Path::new(".env"), "TAG=1\nDB_PASSWORD=battery\n".to_owned());
    sources.set_file(Path::new("web.env"), "LOGIN=staple\n".to_owned());
    sources
}

fn plan(sources: &StackSources) -> ImportPlan {
    plan_file(&sources.file, &sources.options(DiskAccess::None)).unwrap()
}
