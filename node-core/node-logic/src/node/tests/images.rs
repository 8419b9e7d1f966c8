//! Newer images of a project: notices, automatic updates, and their undoing.

use covey_types::{
    agent::{
        AgentSpec, ExitReason, Project, ProjectHealth, ProjectService, Runtime, ServiceStatus,
        image::{PinnedImage, UpdateMode, UpdatePolicy},
    },
    ids::Name,
    time::Wall,
};

use super::TestNode;
use crate::{
    node::{Command, ImageState, Input},
    records::{ImageCheck, ImageFinding},
};

#[test]
fn newer_image_is_a_notice_and_is_installed_only_by_choice() {
    let mut node = running(project('a'));
    offer(&mut node, 'b');
    assert!(has_problem(&node, "Update available"));
    assert!(node.node.automatic_updates().is_empty());

    choose_automatic(&mut node, &[]);

    assert_eq!(node.node.automatic_updates()[&shop()], ["web"]);
    assert_eq!(node.started.len(), 1);
}

#[test]
fn automatic_update_needs_consent_for_each_unprotected_mount() {
    let mut project = project('a');
    project.services.get_mut("web").unwrap().volumes =
        vec!["/srv/films:/films".to_owned(), "/srv/music:/music".to_owned()];
    let mut node = running(project);
    offer(&mut node, 'b');

    choose_automatic(&mut node, &["/srv/films"]);
    assert!(has_problem(&node, "are paused"));
    assert!(node.node.automatic_updates().is_empty());

    choose_automatic(&mut node, &["/srv/films", "/srv/music"]);
    assert!(!node.node.automatic_updates().is_empty());
}

#[test]
fn failed_image_stays_skipped_after_its_version_is_forgotten() {
    let mut node = running(project('a'));
    install(&mut node, 'b', ProjectHealth::Failing("it crashes".to_owned()));
    assert_eq!(offer(&mut node, 'b'), ImageState::Skipped);

    for edit in 0..12 {
        choose_automatic(&mut node, &[&edit.to_string()]);
    }

    assert_eq!(offer(&mut node, 'b'), ImageState::Skipped);
    assert_eq!(offer(&mut node, 'c'), ImageState::Available);
}

#[test]
fn undone_image_is_skipped_until_a_person_installs_it() {
    let undo = |node: &TestNode| node.node.images(&shop()).unwrap().undo;
    let mut node = running(project('a'));
    install(&mut node, 'b', ProjectHealth::Ready);
    choose_automatic(&mut node, &[]);
    assert_eq!(undo(&node).map(|undo| (undo.version, undo.undoes_edits)), Some((1, false)));

    install(&mut node, 'a', ProjectHealth::Ready);
    assert_eq!(offer(&mut node, 'b'), ImageState::Skipped);
    assert!(undo(&node).is_none() && node.node.automatic_updates().is_empty());

    install(&mut node, 'b', ProjectHealth::Ready);
    node.run_for_ms(180_000);
    assert_eq!(undo(&node).map(|undo| undo.version), Some(4));
}

#[test]
fn image_that_crashes_after_minutes_is_undone_at_night() {
    let mut node = running(project('a'));
    choose_automatic(&mut node, &[]);
    install(&mut node, 'b', ProjectHealth::Ready);
    node.run_for_ms(120_000);

    report_start(&mut node, ProjectHealth::Failing("it crashes".to_owned()));

    assert_eq!(offer(&mut node, 'b'), ImageState::Skipped);
}

#[test]
fn backup_script_does_not_fail_an_update() {
    let mut node = running(project('a'));
    choose_automatic(&mut node, &[]);

    install(&mut node, 'b', ProjectHealth::Failing(ServiceStatus::BY_HAND.to_owned()));
    report_start(&mut node, ProjectHealth::Ready);
    node.run_for_ms(180_000);

    assert!(node.node.images(&shop()).unwrap().undo.is_some());
}

#[test]
fn stopped_service_pauses_updates_until_its_stack_is_restarted() {
    let mut node = running(project('a'));
    choose_automatic(&mut node, &[]);
    offer(&mut node, 'b');
    let (_, epoch) = node.latest_instance("shop");
    let report =
        || Input::StoppedServices { name: shop(), epoch, services: ["web".to_owned()].into() };

    node.input(report());
    assert!(has_problem(&node, "are paused"));
    assert!(node.node.automatic_updates().is_empty());

    node.command(Command::RestartAgent { name: shop() });
    node.input(report());
    assert!(node.node.stopped_services(&shop()).is_empty());
}

#[test]
fn backup_still_gets_an_image_that_is_pinned_meanwhile() {
    let mut project = project('a');
    project.services.get_mut("web").unwrap().digest = None;
    let unpinned = project.services["web"].pinned_image();
    let pinned = |digit| PinnedImage { id: Some(digest(digit)), ..unpinned.clone() };
    let mut node = running(project);

    let images = [("web".to_owned(), pinned('a'))].into();
    node.command(Command::FixImages { name: shop(), images });
    assert_eq!(node.node.kept_images(), [pinned('a')].into(), "no version stays unpinned");

    let may_send = |image: &PinnedImage| node.node.may_send_image(&shop(), image, node.node.me);
    assert!(may_send(&unpinned) && may_send(&pinned('a')));
    assert!(!may_send(&pinned('b')));
    assert!(!may_send(&PinnedImage { name: "other:1".to_owned(), ..PinnedImage::default() }));
}

fn running(project: Project) -> TestNode {
    let mut node = TestNode::start();
    let spec = Box::new(project.into_spec(shop(), Vec::new()));
    node.command(Command::StartAgent { spec, pin: None, replace: false });
    report_start(&mut node, ProjectHealth::Ready);
    node
}

fn install(node: &mut TestNode, digit: char, health: ProjectHealth) {
    let spec = Box::new(project(digit).into_spec(shop(), Vec::new()));
    node.command(Command::UpdateAgent { spec });
    node.report_exit("shop", ExitReason::Stopped);
    report_start(node, health);
}

fn report_start(node: &mut TestNode, health: ProjectHealth) {
    node.report_started("shop");
    let (name, epoch) = node.latest_instance("shop");
    node.input(Input::ProjectHealth { name, epoch, health });
    node.run_for_ms(10_000);
}

fn choose_automatic(node: &mut TestNode, accepted: &[&str]) {
    let mut spec = AgentSpec::clone(node.node.spec(&shop()).unwrap());
    let Runtime::Project(project) = &mut spec.runtime else {
        panic!("no project")
    };
    let without_rollback = accepted.iter().map(ToString::to_string).collect();
    project.updates = Some(UpdatePolicy { mode: UpdateMode::Automatic, without_rollback });
    node.command(Command::UpdateAgent { spec: Box::new(spec) });
}

/// Reports a newer image, and returns the resulting state of the service.
fn offer(node: &mut TestNode, digit: char) -> ImageState {
    let images = node.node.spec(&shop()).unwrap().runtime.images();
    let newer = [("web".to_owned(), digest(digit))].into();
    let check = ImageCheck { at: Wall(0), newer, unchecked: Vec::new(), error: None };
    node.input(Input::Images { name: shop(), finding: ImageFinding::Check(images, check) });
    node.node.images(&shop()).unwrap().services[0].state
}

fn has_problem(node: &TestNode, words: &str) -> bool {
    node.node
        .problems()
        .iter()
        .any(|problem| problem.text.contains(words))
}

fn project(digit: char) -> Project {
    let (image, digest) = ("shop:1".to_owned(), Some(digest(digit)));
    let service = ProjectService { image, digest, ..ProjectService::default() };
    Project { services: [("web".to_owned(), service)].into(), ..Project::default() }
}

fn digest(digit: char) -> String {
    format!("sha256:{}", digit.to_string().repeat(64))
}

fn shop() -> Name {
    Name::new("shop").unwrap()
}
