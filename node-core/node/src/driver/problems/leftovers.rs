//! Files that replaced containers had written outside of their volumes.

use std::collections::BTreeMap;

use covey_node_logic::problems::{ProblemKind, ProblemView, Remedy};
use covey_runner::HeldFiles;
use covey_types::alert::Subject;

/// Returns a problem for each agent, about the latest of its `held` files, which come oldest first.
pub(super) fn problems(held: &[HeldFiles]) -> Vec<ProblemView> {
    let latest: BTreeMap<_, _> = held.iter().map(|files| (&files.agent, files)).collect();
    latest.into_values().map(problem).collect()
}

fn problem(files: &HeldFiles) -> ProblemView {
    let HeldFiles { agent, at, size } = files;

    let text = format!("{agent} has left files behind: it wrote them outside of its volumes");
    let whereabouts = match size {
        Some(bytes) => format!(
            "Covey keeps them ({} MiB) on this computer until you delete them, or for a week after \
             you dismiss this problem",
            bytes >> 20
        ),
        None => "Covey could not copy them, so get them with `docker cp` from its stopped \
                 containers on this computer"
            .to_owned(),
    };
    let detail = format!(
        "Its new containers don't have these files, and no snapshot does. {whereabouts}. If \
         {agent} needs them, add a volume for their folder, and copy them in."
    );

    ProblemView::new(ProblemKind::FilesLeftBehind, Subject::Agent(agent.clone()), text)
        .detail(detail)
        .since(*at)
        .remedy(Remedy::view_leftovers(agent))
}
