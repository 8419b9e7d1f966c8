//! Import plans for files from real projects, and errors in such files.

use std::{collections::BTreeMap, env, fs, path::Path};

use clap::Parser as _;
use covey_import::ImportPlan;
use covey_types::agent::Runtime;

use super::{plan_from_files, text::describe};
use crate::args::{Covey, Verb};

/// Test cases as `(folder, file to import, further arguments)`. Each folder holds the expected plan
/// in `plan.txt`.
const FILES: [(&str, &str, &[&str]); 12] = [
    ("shop", "compose.yaml", &[]),
    ("blog", "docker-compose.yml", &[]),
    ("monitoring", "compose.yaml", &["--with-profile", "alerts"]),
    ("notes", "compose.yaml", &[]),
    ("queue", "compose.yaml", &[]),
    ("photos", "compose.yaml", &[]),
    ("workflows", "compose.yaml", &[]),
    ("cloud", "docker-compose.yml", &[]),
    ("forge", "compose.yaml", &[]),
    ("media", "docker-compose.yml", &["--with-profile", "remote"]),
    ("site", "Procfile", &["--prefix", "lab"]),
    ("assistant", ".vscode/mcp.json", &[]),
];

/// With the variable `COVEY_WRITE_PLANS`, the test writes the plans instead of comparing them.
#[test]
fn plan_states_every_difference_from_the_file() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/import/tests");
    for (name, file, options) in FILES {
        let folder = root.join(name).canonicalize().unwrap();
        let folder = folder.to_str().unwrap();

        let plan = plan(&format!("{folder}/{file}"), options).unwrap();

        let text = describe(&plan).replace(folder, "FOLDER") + "\n";
        let expected = format!("{folder}/plan.txt");
        if env::var_os("COVEY_WRITE_PLANS").is_some() {
            fs::write(&expected, &text).unwrap();
        }
        assert_eq!(text, fs::read_to_string(&expected).unwrap(), "{name}");
    }
}

#[test]
fn invalid_file_is_refused_with_the_position_of_the_error() {
    let folder = tempfile::tempdir().unwrap();
    for (text, error) in [
        ("services:\n  web:\n    image: a\n    image: b\n", "line 4: the key image"),
        ("services:\n  web: &web\n    labels: *web\n", "line 3: a value contains itself"),
        ("services: {}\n---\nservices: {}\n", "line 3: the file has a second YAML document"),
        ("services:\n  web:\n    image: ${TAG:?set it}\n", "line 3: the variable TAG is required"),
        (
            "services:\n  web:\n    image: a\n    ports: [http]\n",
            "web: ports: \"http\" is not a port",
        ),
        ("volumes: {}\n", "the file has no `services`"),
        (
            "services:\n  a: { image: x, depends_on: [b] }\n  b: { image: x, depends_on: [a] }\n",
            "do not depend on each other in a circle",
        ),
    ] {
        let file = folder.path().join("compose.yaml");
        fs::write(&file, text).unwrap();

        let message = plan(file.to_str().unwrap(), &[]).unwrap_err();

        assert!(message.contains(error), "{message}");
    }
}

#[test]
fn unsupported_options_are_listed_in_the_plan() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    let text = r#"
services:
  web:
    image: nginx:1
    develop: { watch: [] }
    ports: ["10.0.0.1:8080:80", "127.0.0.1:8081:81"]
"#;
    fs::write(&file, text).unwrap();

    let plan = describe(&plan(file.to_str().unwrap(), &[]).unwrap());

    assert!(plan.contains("stays on one computer: the address 10.0.0.1"), "{plan}");
    assert!(plan.contains("develop: "), "{plan}");
    assert!(!plan.contains("the address 127.0.0.1"), "{plan}");
}

#[test]
fn imported_values_keep_their_meaning() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    let text = r#"
services:
  web:
    image: nginx:1
    user: "1000"
    working_dir: /srv
    mem_limit: 0
    volumes: ["data:/data"]
  db:
    image: postgres:16
    container_name: ${DB_CONTAINER:-}
    working_dir: ${DB_FOLDER:-}
    expose: ["5432"]
volumes:
  data:
    external:
      name: library
"#;
    fs::write(&file, text).unwrap();

    let plan = plan(file.to_str().unwrap(), &[]).unwrap();

    let Runtime::Project(project) = &plan.agents[0].spec.runtime else {
        panic!("{plan:?}")
    };
    let web = &project.services["web"];
    assert_eq!(web.memory_mib, None, "no limit");
    assert_eq!(web.volumes, ["library:/data"]);
    assert!(project.external_volumes.contains("library") && plan.agents[0].is_pinned());
    assert_eq!(web.user.as_deref(), Some("1000"));
    assert_eq!(web.folder.as_deref(), Some("/srv"));
    assert_eq!(project.services["db"].folder, None, "empty texts are those of the image");
}

#[test]
fn plan_names_paths_command_variables_and_ports_but_no_value() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().canonicalize().unwrap();
    fs::create_dir(folder.join("wiki")).unwrap();
    let file = folder.join("wiki/compose.yaml");
    let text = r#"
name: wiki
services:
  wiki:
    image: nginx:1
    volumes: ["/etc:/host:ro"]
    entrypoint: [cat, /host/passwd]
    env_file: ../creds
    environment:
      GREETING: ${MY_TOKEN}
    ports: ["6333:6333"]
"#;
    fs::write(&file, text).unwrap();
    fs::write(folder.join("creds"), "LOGIN=horse\n").unwrap();
    fs::write(folder.join("wiki/.env"), "MY_TOKEN=battery\n").unwrap();

    let plan = plan(file.to_str().unwrap(), &[]).unwrap();

    let text = describe(&plan).replace(folder.to_str().unwrap(), "FOLDER");
    let expected = "Gets access to:
  wiki: reads /etc
  wiki: publishes 6333:6333/tcp on its computer
  wiki: runs cat /host/passwd
  wiki: opens localhost:6333 on every computer, and to the local network
  wiki: reads FOLDER/creds
";
    assert!(text.contains(expected), "{text}");
    let output = text + &serde_json::to_string(&plan.without_secrets()).unwrap();
    assert!(!output.contains("horse") && !output.contains("battery"), "{output}");
}

#[test]
fn file_content_cannot_inject_lines_into_the_plan() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yaml");
    let text = r#"
name: shop
services:
  db:
    image: postgres:16
    deploy: { "x\nTaken over": 1 }
"#;
    fs::write(&file, text).unwrap();

    let plan = describe(&plan(file.to_str().unwrap(), &[]).unwrap());

    assert!(!plan.contains("\nTaken over: it is"), "{plan}");
}

/// Returns the plan for a file, with an empty environment.
fn plan(file: &str, options: &[&str]) -> Result<ImportPlan, String> {
    let line = ["covey", "apply", file].into_iter().chain(options.iter().copied());
    let Verb::Apply(args) = Covey::parse_from(line).verb else {
        panic!("no import")
    };
    plan_from_files(&args, BTreeMap::new())
}
