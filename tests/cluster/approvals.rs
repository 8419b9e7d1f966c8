//! The leading examples of the guides on approvals and on asking models, taken from their text.

use std::{fs, path::Path, thread};

use covey_cluster::{Cluster, Node, TestAgent, await_some};

use crate::opinions::SERVER;

/// Stands in for Git, and for the script that the guide on approvals guards.
const PRELUDE: &str = r#"
exec 2>&1
git() { if [ "$1" = diff ]; then echo '+ rm -rf ~'; else echo 'the step ran'; fi; }
./deploy() { echo 'the step ran'; }
"#;

#[test]
fn step_of_a_script_runs_only_if_a_person_approves() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let [first, second, _] = &*cluster.nodes else {
        panic!("three nodes")
    };
    let server = ["python3", "-c", SERVER, ".", "server", "${PORT}", "qwen3", "gemma3"];
    first.start_agent(TestAgent::program("server", &server).serve_models().on(first));
    cluster.nodes.iter().for_each(|node| node.await_models(2));

    let guard = example("ask-for-approval.md", "git diff");
    let question = example("ask-for-approval.md", "");
    // Each question to a person gets the next number.
    let mut number = 0;
    for (line, approving_models) in [(&guard, 2), (&question, 0)] {
        for choice in ["approve", "reject"] {
            number += 1;
            let output = run_while(first, line, || {
                await_listing(second, number, approving_models);
                second.cli_ok(&["question", "answer", &number.to_string(), choice]);
            });

            let expected = if choice == "approve" {
                "the step ran\nexit 0\n"
            } else {
                "exit 1\n"
            };
            assert!(output.ends_with(expected), "{line}: {choice}: {output}");
        }
    }

    let output = run(first, &example("ask-models.md", "covey ask"));
    assert!(output.ends_with("\nParis\nexit 0\n"), "{output}");

    let output = run(first, &guard.replace(" && ", " --answer 2s && "));
    assert!(output.ends_with("session 4: no person answered\nexit 1\n"), "{output}");

    answer_outlasts_the_leader(&cluster, number + 2);
}

/// The vote has no input, and its command waits all the same.
fn answer_outlasts_the_leader(cluster: &Cluster, question: u64) {
    let leader = cluster.leader_index();
    let survivor = &cluster.nodes[(leader + 1) % 3];
    let line = "covey session start vote --about Deploy? --with person:anyone && ./deploy";

    let output = run_while(survivor, line, || {
        await_listing(survivor, question, 0);
        cluster.nodes[leader].unplug();
        survivor.cli_ok(&["question", "answer", &question.to_string(), "approve"]);
    });

    assert!(output.ends_with("session 5: approve\nthe step ran\nexit 0\n"), "{output}");
}

/// Returns the first command line of a guide that begins with `start`.
fn example(page: &str, start: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../docs/how-to")
        .join(page);
    let text = fs::read_to_string(path).unwrap();
    let mut lines = text.lines().filter_map(|line| line.strip_prefix("$ "));
    lines.find(|line| line.starts_with(start)).unwrap().to_owned()
}

/// Returns the output of a command line, followed by its exit code.
fn run(node: &Node, line: &str) -> String {
    // Without the limit, a failure of the test would leave the command waiting for an hour.
    let limit = r#"covey() { timeout 180 covey "$@"; }"#;
    node.shell(Path::new("/"), &format!("{PRELUDE}{limit}\n{line}\necho exit $?"))
        .1
}

fn run_while(node: &Node, line: &str, person: impl FnOnce()) -> String {
    thread::scope(|scope| {
        let script = scope.spawn(|| run(node, line));
        person();
        script.join().unwrap()
    })
}

/// Waits until a person sees the open question, with the answers and the reasons of the models.
fn await_listing(node: &Node, question: u64, approving_models: usize) {
    await_some("the question is open", || {
        node.status()
            .questions
            .iter()
            .any(|open| open.id == question)
            .then_some(())
    });
    await_some("the question has the advice", || {
        let listing = run(node, "covey question ls");
        (listing.matches("approve: read ").count() == approving_models).then_some(())
    });
}
