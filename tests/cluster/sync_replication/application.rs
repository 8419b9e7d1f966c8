//! The applications, each on two computers and with synchronous replication still off.

use std::{collections::BTreeSet, fs, io, process::Command};

use covey_cluster::{
    Cluster, Computer, EngineKind, Household, Image, Lan, Node, Site, TestAgent,
    api::{Port, Role},
    lan_port, require_root, row_store,
};
use tempfile::TempDir;

use super::trial::{AGENT, PORT, Protocol, Trial};

const STACK: &str = "
services:
  web:
    image: REGISTRY/web:1
    restart: always
    ports: ['8080:80']
    depends_on: [db]
  db:
    image: REGISTRY/postgres:1
    restart: always
    volumes: ['./db:/var/lib/postgresql/data']
";

/// Settings for each connection of sqlite-web, which opens the database for each request.
const SQLITE_WEB_SETTINGS: &str = "def apply(db): db.pragma('synchronous', 'normal')";
/// Script that starts sqlite-web from the virtual environment `$0`.
const SQLITE_WEB_SCRIPT: &str = r#"
"$0/bin/python" -c "import sqlite3; sqlite3.connect('rows.db').executescript(
    'pragma journal_mode = wal; create table if not exists rows (n integer)')"
PYTHONPATH=$0 exec "$0/bin/sqlite_web" --no-browser --quiet --startup-hook settings.apply \
    --port "$PORT" rows.db
"#;

/// Protocol of the test images, and of [`row_store`].
const ROWS: Protocol = Protocol {
    add: |site, row| site.post(&format!("/cgi-bin/rows?{row}"), "", 200).map(drop),
    list: Site::try_rows,
};

/// Forms of sqlite-web. It redirects after a success, and shows an error with the status 200.
const FORMS: Protocol = Protocol {
    add: |site, row| site.post("/rows/insert/", &format!("n={row}"), 302).map(drop),
    list: export_rows,
};

/// Starts [`row_store`] with this storage.
pub(super) fn program(storage: &str) -> Option<Trial<Node>> {
    start(row_store(AGENT, storage), ROWS)
}

/// Installs sqlite-web from PyPI into the returned folder, and starts it.
pub(super) fn sqlite_web() -> Option<(TempDir, Trial<Node>)> {
    let folder = TempDir::new().unwrap();
    let script = "python3 -m venv . && bin/pip install --quiet sqlite-web==0.8.2";
    let status = Command::new("sh").args(["-c", script]).current_dir(&folder).status();
    assert!(status.unwrap().success(), "cannot install sqlite-web");
    fs::write(folder.path().join("settings.py"), SQLITE_WEB_SETTINGS).unwrap();

    let command = ["sh", "-ec", SQLITE_WEB_SCRIPT, folder.path().to_str().unwrap()];
    let trial = start(TestAgent::program(AGENT, &command).keep_data(), FORMS)?;
    Some((folder, trial))
}

/// Starts a stack with PostgreSQL under Compose, and lets a node without root adopt it.
pub(super) fn postgres() -> Option<(Household, Trial<Computer>)> {
    let (home, mut desk) = Household::with_disks(EngineKind::Docker)?;
    home.registry.publish("web:1", Image::WebApp);
    home.registry.publish("postgres:1", Image::Postgres);
    let file = home.write(&format!("{AGENT}/compose.yaml"), STACK);
    fs::create_dir(home.path(AGENT).join("db")).unwrap();
    desk.node.mount_disk(&home.path(AGENT));

    desk.engine.compose(&file, &["up", "-d"]);
    let attic = home.pair_second(&desk);
    let first_row = desk.site(PORT).add_row();
    // The image creates its database without a sync.
    rustix::fs::syncfs(fs::File::open(&file).unwrap()).unwrap();

    desk.node.cli_ok(&["adopt", AGENT, "--yes"]);
    assert!(desk.site(PORT).rows().contains(&first_row));
    Some((home, Trial::new([desk, attic], ROWS)))
}

fn start(agent: TestAgent, protocol: Protocol) -> Option<Trial<Node>> {
    require_root()?;
    let lan = Lan::with_router(Household::DEVICE)?;
    let cluster = Cluster::prepared(Role::Admin, 2, lan, |node| node.mount_disk(&node.data()));

    cluster.start(agent.ports([Port { published: Some(PORT), ..lan_port() }]));
    cluster.nodes[0].await_running(AGENT);
    Some(Trial::new(cluster.nodes.try_into().unwrap(), protocol))
}

fn export_rows(site: &Site) -> io::Result<BTreeSet<u64>> {
    let table = site.post("/rows/export/", "export_format=csv&columns=n", 200)?;
    let rows = table.strip_prefix("n\r\n").ok_or(io::ErrorKind::InvalidData)?;
    rows.lines()
        .map(|row| row.parse().map_err(io::Error::other))
        .collect()
}
