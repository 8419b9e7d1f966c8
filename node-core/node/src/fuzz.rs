//! Fuzz targets for the input that this crate parses: requests of members and clients, and files of
//! the user.
//!
//! Each target gets arbitrary bytes, and must not panic. Targets for text formats bring *seeds*,
//! valid examples from which the fuzzer begins.

use std::{ffi::OsString, fs, path::Path};

use covey_simulator::fuzz::{Parser, consume, must, seeds_of, text_round_trip};
use covey_types::{
    Wall,
    exec::{ExecInput, ExecOutput},
};
use tempfile::tempdir;

use crate::{
    StartOptions,
    base::invite::InviteLink,
    blob_transfer::ContentRequest,
    control::StartWorkflow,
    data_folders::mounts::MountsQuery,
    exec::ExecRequest,
    gateway,
    images::{ImageCopyRequest, ImageQuery},
    jobs::output::JobOutputRequest,
    maps::MapCommand,
    observe::{
        autostart::AutostartQuery,
        calls::CallsQuery,
        inspect::{IconQuery, LinksQuery, MethodsQuery, NodeLogQuery, RemovalQuery, ServicesQuery},
        metrics::{MetricQuery, MirrorQuery},
        traces::{SpansQuery, TracesQuery},
        traffic::TrafficReport,
    },
    paths::ConnectQuery,
    preflight::PreflightQuery,
    retirement::SnapshotCopy,
    rpc::{self, PeerQuery, handoff::ResponsesQuery},
    schedules::Calendar,
    scrape::ScrapeQuery,
    settings::file::StoredSettings,
};

/// Parsers of this crate.
pub const PARSERS: &[Parser] = &[
    rpc::fuzz::FRAME,
    gateway::fuzz::HEAD,
    gateway::fuzz::OPENING,
    gateway::fuzz::PORT_REQUEST,
    Parser::wire::<ContentRequest>("content-request"),
    Parser::wire::<ExecRequest>("exec-request"),
    Parser::wire::<ImageCopyRequest>("image_copy-request"),
    Parser::wire::<ExecInput>("exec-input"),
    Parser::wire::<ExecOutput>("exec-output"),
    Parser::wire::<JobOutputRequest>("output-request"),
    Parser::wire::<SnapshotCopy>("snapshot-copy"),
    Parser::wire::<StoredSettings>("stored-settings"),
    query::<AutostartQuery>(),
    query::<CallsQuery>(),
    query::<ConnectQuery>(),
    query::<IconQuery>(),
    query::<ImageQuery>(),
    query::<LinksQuery>(),
    query::<MethodsQuery>(),
    query::<MetricQuery>(),
    query::<MirrorQuery>(),
    query::<MountsQuery>(),
    query::<NodeLogQuery>(),
    query::<PreflightQuery>(),
    query::<RemovalQuery>(),
    query::<ResponsesQuery>(),
    query::<ScrapeQuery>(),
    query::<ServicesQuery>(),
    query::<SpansQuery>(),
    query::<TracesQuery>(),
    query::<TrafficReport>(),
    Parser::new("invite", text_round_trip::<InviteLink>, || {
        seeds_of(&[&format!("covey://join/{}?at=10.0.0.2:4700&at=[::1]:4700", "A".repeat(64))])
    }),
    Parser::new("cron", check_cron, || {
        seeds_of(&["30 2 * * *", "*/5 0 1-5 L jan,may *", "0 0 * * mon#2", "@daily"])
    }),
    Parser::new("map", check_map, || seeds_of(&["gzip {1/.} {2} {#} ::: a.txt b ::: c"])),
    Parser::new("configuration", check_configuration, || seeds_of(&[CONFIGURATION])),
    Parser::new("workflow", check_workflow, || seeds_of(&[WORKFLOW])),
];

const CONFIGURATION: &str = r#"lobby_port = 4700
listen = ["0.0.0.0", "::"]
mdns = true
same_machine = true
peers = ["192.168.1.7"]
dns = ["nodes.lan"]
[settings]
log.level = "warn"
"#;
const WORKFLOW: &str = "name: a\nsteps:\n  b: &b\n    run: echo ${c.stdout}\n  c:\n    <<: *b\n";

/// Start of summer time in Berlin, 2025-03-30 at 01:00 UTC, less one minute.
const BEFORE_SUMMER_TIME: Wall = Wall(1_743_296_340_000);

/// Describes the decoder of a query, followed by its response.
const fn query<Q: PeerQuery>() -> Parser {
    Parser::wire::<(Q, Q::Response)>(Q::NAME)
}

/// Checks that the next time of any schedule is in the future, even across a change of the clocks.
fn check_cron(bytes: &[u8]) {
    let calendar = Calendar::new(&String::from_utf8_lossy(bytes), "Europe/Berlin");
    if let Ok(next) = calendar.and_then(|calendar| calendar.next(BEFORE_SUMMER_TIME)) {
        assert!(next > BEFORE_SUMMER_TIME);
    }
}

fn check_map(bytes: &[u8]) {
    let words: Vec<OsString> = String::from_utf8_lossy(bytes).split(' ').map(Into::into).collect();
    if let Ok(command) = MapCommand::parse(&words, &[], &[])
        && command.count() > 0
    {
        consume(command.job(0));
    }
}

fn check_configuration(bytes: &[u8]) {
    with_file(StartOptions::FILE, bytes, |folder| {
        consume(StartOptions::in_folder(folder.to_owned()));
    });
}

fn check_workflow(bytes: &[u8]) {
    with_file("a.yaml", bytes, |folder| consume(StartWorkflow::read(&folder.join("a.yaml"))));
}

/// Calls `read` with a temporary folder that contains the file `name`.
fn with_file(name: &str, bytes: &[u8], read: impl FnOnce(&Path)) {
    let folder = must(tempdir());
    must(fs::write(folder.path().join(name), bytes));
    read(folder.path());
}

#[cfg(test)]
mod tests {
    #[test]
    fn corpus_passes() {
        covey_simulator::fuzz::replay(super::PARSERS);
    }
}
