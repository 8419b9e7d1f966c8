//! A stack that runs on another computer, and its original folders at home.

use std::{collections::BTreeSet, fs, time::Duration};

use covey_cluster::{
    Computer, EngineKind, Household, Image, TIMEOUT,
    api::{DataHistory, ProblemKind, SnapshotStanding, StatusView},
    hold, until,
};
use rustix::process::Signal;

on_each_engine! {
    file_edited_after_a_takeover_survives,
    crashed_stack_returns_by_itself,
    compose_up_and_down_by_habit_lose_nothing,
    power_loss_during_return_and_restore_leaves_whole_folders,
}

const FILE: &str = "
services:
  web:
    image: REGISTRY/web:1
    ports: ['8080:80']
    volumes: [./data:/data, ./pages:/www/pages, './motd:/www/motd:ro']
";
/// Number of pages whose replacement takes long enough to be interrupted.
const PAGES: usize = 1_500;

fn file_edited_after_a_takeover_survives(engine: EngineKind) {
    let Some(mut wiki) = Wiki::start(engine) else { return };
    let writer = wiki.desk.site(8080).writer();
    let copied = writer.writes();
    wiki.desk.await_fresh_copy("wiki");
    writer.await_more(2);
    wiki.desk.pull_plug();
    drop(writer);
    let instance = wiki.attic.node.await_running_on("wiki", &wiki.attic.node);
    let row = wiki.attic.site(8080).add_row();
    assert!(
        wiki.run(&wiki.attic, "covey show wiki")
            .contains("on desk are out of date")
    );

    wiki.home.write("wiki/motd", "edited");
    wiki.home.write("wiki/pages/new", "added");
    wiki.desk.power_on();

    wiki.desk.node.await_status("the edits are reported", reports_edits);
    assert_ne!(wiki.desk.node.cli(&["move", "wiki", "desk"]).code, Some(0));
    assert_eq!(wiki.attic.node.agent("wiki").since, instance.since);
    wiki.attic.site(8080).await_page("/motd", "first");

    let output = wiki.run(&wiki.desk, "covey apply --yes");
    assert!(output.contains("wiki/motd") && output.contains("2 edited files"), "{output}");
    wiki.move_to(&wiki.desk);

    let site = wiki.desk.site(8080);
    site.await_page("/pages/new", "added");
    site.await_page("/motd", "edited");
    copied.assert_kept(&site);
    assert!(site.rows().contains(&row));
    wiki.desk.node.await_no_problem(ProblemKind::OriginalsDiffer);

    // An editor replaces the file, which a running container does not notice.
    wiki.run(&wiki.desk, "sed -i s/edited/again/ motd");
    wiki.desk.node.signal(Signal::USR1);
    wiki.desk.node.await_exit(TIMEOUT);
    wiki.desk.node.start();
    wiki.desk.node.await_running_on("wiki", &wiki.desk.node);
    let output = wiki.run(&wiki.desk, "covey apply --yes");
    assert!(!output.contains("nothing to change"), "{output}");
    wiki.desk.site(8080).await_page("/motd", "again");
}

fn crashed_stack_returns_by_itself(engine: EngineKind) {
    let Some(mut wiki) = Wiki::start(engine) else { return };
    let writer = wiki.desk.site(8080).writer();
    wiki.desk.await_fresh_copy("wiki");
    writer.await_more(2);
    wiki.desk.pull_plug();
    drop(writer);
    let row = wiki.attic.site(8080).add_row();
    wiki.attic.node.await_running_on("wiki", &wiki.attic.node);

    wiki.desk.power_on();

    wiki.desk.node.await_problem(ProblemKind::DataConflict);
    // A computer gets its stacks back once it has been up for two minutes.
    hold(Duration::from_mins(1));
    wiki.desk.node.await_running_on("wiki", &wiki.desk.node);
    let rows = fs::read_to_string(wiki.home.path("wiki/data/rows")).unwrap();
    assert_eq!(rows.lines().last(), Some(row.to_string().as_str()));
}

fn compose_up_and_down_by_habit_lose_nothing(engine: EngineKind) {
    let Some(wiki) = Wiki::start(engine) else { return };
    let Wiki { desk, attic, home } = &wiki;
    let first = desk.site(8080).add_row();
    wiki.move_to(attic);
    let second = attic.site(8080).add_row();
    let instance = attic.node.agent("wiki");
    until("its containers are gone", || {
        desk.engine.run(&["ps", "-aq", "-f", "label=covey.agent"]).is_empty()
    });

    // The gateway has the published port, so only services without that port would start.
    let file = home.write("wiki/compose.yaml", &FILE.replace("8080", "8081"));
    desk.engine.compose(&file, &["up", "-d"]);
    desk.node.await_problem(ProblemKind::ForeignContainer);
    assert_ne!(desk.node.cli(&["move", "wiki", "desk"]).code, Some(0));
    let stray = desk.site(8081).add_row();
    desk.engine.compose(&file, &["down"]);

    attic.node.await_status("the edits are reported", reports_edits);
    let refusal = desk.node.cli(&["data", "send", "wiki"]);
    assert!(format!("{refusal:?}").contains("has also changed"), "{refusal:?}");
    assert_eq!(attic.node.agent("wiki").since, instance.since);
    let conflict = wiki.snapshot(SnapshotStanding::Conflict);
    let saved = attic.node.data().join("saved").display().to_string();
    let script =
        format!("covey data get wiki {conflict} {saved} >/dev/null; cat {saved}/mounts/*/rows");
    assert_eq!(wiki.run(attic, &script), format!("{first}\n{stray}\n"));

    desk.node.cli_ok(&["data", "discard", "wiki", &conflict]);
    wiki.move_to(desk);

    assert_eq!(desk.site(8080).rows(), [first, second].into());
}

fn power_loss_during_return_and_restore_leaves_whole_folders(engine: EngineKind) {
    let Some(mut wiki) = Wiki::start(engine) else { return };
    wiki.fill_pages("old");
    let row = wiki.desk.site(8080).add_row();
    wiki.move_to(&wiki.attic);
    let old = wiki.snapshot(SnapshotStanding::Newest);
    wiki.fill_pages("new");

    wiki.interrupt("covey move wiki desk", "new");
    wiki.move_to(&wiki.desk);
    assert_eq!(wiki.page_texts(), ["new".to_owned()].into());

    wiki.interrupt(&format!("covey data restore wiki {old}"), "old");
    wiki.move_to(&wiki.desk);
    assert_eq!(wiki.page_texts(), ["old".to_owned()].into());

    assert!(wiki.desk.site(8080).rows().contains(&row));
    assert!(!wiki.home.path("wiki/data/mixed").exists());
    assert_eq!(fs::read_dir(wiki.home.path("wiki/pages")).unwrap().count(), PAGES);
}

/// The stack of [`FILE`], whose home is `desk`.
struct Wiki {
    desk: Computer,
    attic: Computer,
    home: Household,
}

impl Wiki {
    fn start(engine: EngineKind) -> Option<Self> {
        let (home, desk) = Household::new(engine)?;
        let check = "[ $(cat /www/pages/[0-9]* | sort -u | wc -l) = 1 ] || touch /data/mixed";
        home.registry.publish_version("web:1", Image::Busybox, "1", check);
        let file = home.write("wiki/compose.yaml", FILE);
        home.write("wiki/data/rows", "");
        home.write("wiki/pages/1", "first");
        home.write("wiki/motd", "first");
        let attic = home.pair_second(&desk);

        desk.node.cli_ok(&["apply", &file, "--yes"]);
        attic.node.await_running_on("wiki", &desk.node);
        Some(Self { desk, attic, home })
    }

    /// Runs a script in the folder of the stack, and returns its output.
    fn run(&self, computer: &Computer, script: &str) -> String {
        let script = format!("exec 2>&1; {script}");
        let (is_ok, output) = computer.node.shell(&self.home.path("wiki"), &script);
        assert!(is_ok, "{script}: {output}");
        output
    }

    fn move_to(&self, target: &Computer) {
        target.node.await_cli(&["move", "wiki", target.node.name()]);
        self.desk.node.await_running_on("wiki", &target.node);
    }

    fn snapshot(&self, standing: SnapshotStanding) -> String {
        let history: DataHistory = self.attic.node.cli_as(&["data", "ls", "wiki"]);
        history
            .snapshots
            .into_iter()
            .find(|row| row.standing == standing)
            .unwrap()
            .id
    }

    /// Lets the running stack write `text` to all pages.
    fn fill_pages(&self, text: &str) {
        let script = format!("for n in $(seq {PAGES}); do echo {text} > /www/pages/$n; done");
        self.run(&self.desk, &format!("covey exec wiki -- sh -c '{script}'"));
    }

    fn page_texts(&self) -> BTreeSet<String> {
        (1..=PAGES).map(|number| self.page(number)).collect()
    }

    fn page(&self, number: usize) -> String {
        let path = self.home.path(&format!("wiki/pages/{number}"));
        fs::read_to_string(path).unwrap_or_default().trim().to_owned()
    }

    /// Runs a command, and restarts `desk` by force once its first page has `text`.
    fn interrupt(&mut self, command: &str, text: &str) {
        self.run(&self.desk, &format!("{command} >/dev/null 2>&1 &"));
        until("the original folder is being written", || self.page(1) == text);
        self.desk.pull_plug();

        println!("`{command}` has left the pages {:?}", self.page_texts());
        self.desk.power_on();
        self.attic.node.await_alive(2);
    }
}

fn reports_edits(status: &StatusView) -> bool {
    status
        .all_problems()
        .any(|it| it.kind == ProblemKind::OriginalsDiffer && !it.is_notice())
}
