//! While nodes are killed, each step of a workflow takes effect once, and the steps are undone in
//! reverse order.

use std::{
    collections::BTreeMap,
    fs,
    path::Path,
    time::{Duration, Instant},
};

use covey_cluster::{
    Cluster,
    api::{CancelWorkflow, GetWorkflow, ListWorkflows, StartWorkflow, WorkflowPhase, WorkflowView},
    from_json, hold, named, rounds_or,
};
use serde_json::{Value, json};

/// Number of rounds that the product's guarantee states.
const ROUNDS: u32 = 20;
/// Time until the next node is killed: an election plus a few steps.
const KILL_INTERVAL: Duration = Duration::from_secs(3);
const TIMEOUT: Duration = Duration::from_secs(180);
/// Size of the grid of steps. With the steps `list` and `many`, the workflow has 50 steps.
const LAYERS: usize = 4;
const COLUMNS: usize = 12;
/// The only step whose condition does not hold.
const SKIPPED_STEP: &str = "s2-0";
/// The step that fails after all others have run.
const FAILING_STEP: &str = "s4-11";
/// Appends the key of the job and a text to a file, unless an earlier attempt has done so.
const EFFECT_SCRIPT: &str = r#"sleep 0.1; flock "$1" sh -c \
'grep -q "^$COVEY_JOB " "$0" || echo "$COVEY_JOB $1" >> "$0"' "$1" "$2""#;

#[test]
fn effects_of_a_workflow_are_undone_in_reverse_while_nodes_are_killed() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    for round in 0..rounds_or(ROUNDS) {
        let effects = folder.path().join(round.to_string());
        // The idempotency key keeps a retry from starting a second workflow.
        let key = format!("round-{round}");
        let steps = from_json(&steps(&effects));
        cluster.nodes[0].await_reply(&StartWorkflow {
            name: named("release"),
            steps,
            key: Some(key),
        });
        // Every other workflow is stopped half way; the others fail at their last step.
        let is_stopped = round % 2 == 1;

        let view = await_end(&mut cluster, is_stopped.then_some(effects.as_path()));

        let reason = view.workflow.reason.as_ref().unwrap().as_str();
        let expected = if is_stopped {
            "cancelled".to_owned()
        } else {
            format!("step {FAILING_STEP}: exit code 1")
        };
        assert_eq!(reason, expected, "{view:?}");
        check_effects(&fs::read_to_string(&effects).unwrap(), is_stopped);
    }
}

/// Returns the steps, arranged in layers. Each step depends on two steps of the previous layer, and
/// every third step can be undone.
fn steps(effects: &Path) -> Value {
    let program = |effect: String| {
        json!(["sh", "-c", EFFECT_SCRIPT, "sh", effects.display().to_string(), effect])
    };
    let mut steps = json!({
        "list": { "run": "seq 10" },
        "many": {
            "each": "${list.stdout}",
            "run": program("do many ${item}".to_owned()),
            "undo": { "run": program("undo many ${item}".to_owned()) },
        },
    });
    for (layer, column) in (1..=LAYERS).flat_map(|l| (0..COLUMNS).map(move |c| (l, c))) {
        let name = name(layer, column);
        let needs = match layer {
            1 => vec!["many".to_owned()],
            _ if name == FAILING_STEP => (0..COLUMNS - 1)
                .map(|needed_column| self::name(layer, needed_column))
                .collect(),
            _ => [column, (column + 1) % COLUMNS]
                .map(|needed_column| self::name(layer - 1, needed_column))
                .into(),
        };
        let mut step = json!({ "needs": needs, "run": program(format!("do {name} -")) });
        if name == FAILING_STEP {
            step["run"] = json!("exit 1");
        } else if column.is_multiple_of(3) {
            step["undo"] = json!({ "run": program(format!("undo {name} -")) });
        }
        if column == 0 && layer == 2 {
            step["if"] = json!("list.exit != 0");
        }
        steps[name] = step;
    }
    steps
}

fn name(layer: usize, column: usize) -> String {
    format!("s{layer}-{column}")
}

/// Kills a node every few seconds until the workflow has ended, and returns the workflow. If the
/// file `effects` is given, cancels the workflow once half of the effects are written.
fn await_end(cluster: &mut Cluster, mut effects: Option<&Path>) -> WorkflowView {
    let started_at = Instant::now();
    let mut victim = 0;
    loop {
        cluster.nodes[victim].kill();
        cluster.nodes[victim].start();
        let restarted_at = Instant::now();
        victim = (victim + 1) % cluster.nodes.len();
        let entry_node = &cluster.nodes[victim];
        while restarted_at.elapsed() < KILL_INTERVAL {
            let lines = effects.and_then(|effects| fs::read_to_string(effects).ok());
            let is_half_done =
                lines.is_some_and(|lines| lines.lines().count() > LAYERS * COLUMNS / 2);
            let cancel = CancelWorkflow { name: named("release") };
            if is_half_done && entry_node.request_within(&cancel, KILL_INTERVAL).is_ok() {
                effects = None;
            }
            let get = GetWorkflow { name: named("release"), wait_ms: Some(100) };
            match entry_node.request_within(&get, KILL_INTERVAL) {
                Ok(view) if view.workflow.state == WorkflowPhase::Failed => return view,
                Ok(_) => {}
                Err(_) => hold(Duration::from_millis(100)),
            }
        }
        assert!(
            started_at.elapsed() < TIMEOUT,
            "no end: {:?}",
            entry_node.request(&ListWorkflows {})
        );
    }
}

/// Checks the lines that the programs have written, in their order.
fn check_effects(lines: &str, is_stopped: bool) {
    let mut positions = BTreeMap::<&str, Vec<usize>>::new();
    for (position, line) in lines.lines().enumerate() {
        let (_, effect) = line.split_once(' ').unwrap();
        positions.entry(effect).or_default().push(position);
    }
    let duplicates: Vec<_> = positions
        .iter()
        .filter(|(_, positions)| positions.len() > 1)
        .collect();
    assert!(duplicates.is_empty(), "{duplicates:?} in\n{lines}");
    let position = |effect: &str| positions.get(effect).map(|positions| positions[0]);
    let elements = (1..=10).map(|item| format!("many {item}"));
    let grid_steps =
        (1..=LAYERS).flat_map(|l| (0..COLUMNS).map(move |c| format!("{} -", name(l, c))));
    for part in elements.chain(grid_steps) {
        let is_left_out = [SKIPPED_STEP, FAILING_STEP]
            .iter()
            .any(|name| part == format!("{name} -"));
        let done_position = position(&format!("do {part}"));
        let undo_position = position(&format!("undo {part}"));
        assert!(!is_left_out || done_position.is_none(), "{part} in\n{lines}");
        assert!(
            is_stopped || is_left_out || done_position.is_some(),
            "{part} is missing in\n{lines}"
        );
        let column: usize = part
            .split(['-', ' '])
            .nth(1)
            .and_then(|text| text.parse().ok())
            .unwrap();
        let can_undo = part.starts_with("many") || column.is_multiple_of(3);
        assert!(
            done_position.is_none() || !can_undo || undo_position > done_position,
            "{part} remains in\n{lines}"
        );
    }
    // Each step depends on the step of the previous layer in its column, so a column must be undone
    // from the last layer to the first.
    for column in (0..COLUMNS).step_by(3) {
        let undo_position =
            (1..=LAYERS).filter_map(|l| position(&format!("undo {} -", name(l, column))));
        let first_undo_position = (1..=10)
            .filter_map(|item| position(&format!("undo many {item}")))
            .min();
        let order: Vec<usize> = first_undo_position.into_iter().chain(undo_position).collect();
        assert!(
            order.is_sorted_by(|later, earlier| later > earlier),
            "{column}: {order:?}\n{lines}"
        );
    }
}
