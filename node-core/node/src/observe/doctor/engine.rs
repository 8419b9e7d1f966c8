//! Check of this computer's container engine: Docker or Podman.

use covey_runner::{EngineDescription, EngineReport};

use super::{CheckKind, CheckView, Verdict};

/// Docker's warning if the kernel has the memory controller of cgroups turned off.
const NO_MEMORY_LIMIT: &str = "No memory limit support";

/// Judges the engine. Returns `None` without one, because a computer need not run containers.
pub(crate) fn check_engine(report: EngineReport) -> Option<CheckView> {
    let check = |verdict, title| CheckView::new(CheckKind::Engine, verdict, title);

    Some(match report {
        EngineReport::Absent => return None,
        // This is no failure, because the user may have withheld the access on purpose.
        EngineReport::Denied { remedy } => check(Verdict::Warn, "Covey may not use Docker")
            .with_evidence([
                "Docker is installed, but closed to the user who runs Covey.".to_owned()
            ])
            .with_fix(format!("To run containers and stacks here, {remedy}.")),
        EngineReport::Refused { cause } => {
            check(Verdict::Fail, "Covey can't use Docker or Podman").with_fix(format!("{cause}."))
        }
        EngineReport::Silent => check(Verdict::Fail, "Docker or Podman does not answer")
            .with_fix("Restart it, for example with `sudo systemctl restart docker`."),
        EngineReport::Working(engine) => check_working(engine),
    })
}

fn check_working(engine: EngineDescription) -> CheckView {
    let EngineDescription { name, socket, api_version, is_too_new, warnings } = engine;

    let mut fixes = Vec::new();
    if is_too_new {
        fixes.push("Update Covey, because it wasn't made for this version of Docker's API.");
    }
    if warnings.iter().any(|warning| warning == NO_MEMORY_LIMIT) {
        fixes.push(
            "Docker ignores memory limits here. On a Raspberry Pi, add `cgroup_enable=memory` to \
             the line in /boot/firmware/cmdline.txt, and reboot.",
        );
    } else if !warnings.is_empty() {
        fixes.push(
            "These warnings come from Docker, and also apply to containers that you start yourself. \
             If a service is affected, the page of its stack says so.",
        );
    }

    let check = if fixes.is_empty() {
        CheckView::new(CheckKind::Engine, Verdict::Ok, &format!("{name} works"))
    } else {
        CheckView::new(CheckKind::Engine, Verdict::Warn, &format!("{name} works, with warnings"))
            .with_fix(fixes.join(" "))
    };
    check
        .with_evidence([format!("Covey uses version {api_version} of its API, at {socket}.")])
        .with_evidence(warnings.iter().map(|it| format!("{}.", it.trim_end_matches('.'))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn engine_is_named_with_its_warnings_and_their_remedy() {
        let working = |warnings: &[&str]| {
            let warnings = warnings.iter().map(|it| (*it).to_owned()).collect();
            let name = "Docker 26.1.5".to_owned();
            let engine = EngineDescription { name, warnings, ..EngineDescription::default() };
            check_engine(EngineReport::Working(engine)).unwrap()
        };

        let (healthy, limited) = (working(&[]), working(&[NO_MEMORY_LIMIT]));

        assert_eq!((healthy.verdict, &*healthy.title), (Verdict::Ok, "Docker 26.1.5 works"));
        assert_eq!(limited.verdict, Verdict::Warn);
        assert_eq!(limited.evidence[1], "No memory limit support.");
        assert!(limited.fix.unwrap().contains("cgroup_enable=memory"));
    }

    #[test]
    fn closed_docker_is_reported_and_a_missing_one_is_not() {
        let denied = check_engine(EngineReport::Denied { remedy: "ask root" }).unwrap();

        assert_eq!(denied.verdict, Verdict::Warn);
        assert!(denied.fix.unwrap().contains("ask root"));
        assert_eq!(check_engine(EngineReport::Absent), None);
    }
}
