//! Sessions with real models. The models are too small to judge, so only the mechanics count.

use covey_cluster::{
    Cluster, ModelSoftware,
    api::{SessionEnd, SessionState, SessionView},
};

#[test]
fn real_models_review_a_patch_and_refuse_one_that_is_too_long() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let software = ModelSoftware::install();
    let (ollama, llama) = (software.ollama(first), software.llama_server(second, "llama", &[]));
    ollama.share(first, "ollama");
    llama.share(second, "llama");
    cluster.nodes.iter().for_each(|node| node.await_models(3));
    let folder = tempfile::tempdir().unwrap();
    let run = |lines: u32, command: &str| {
        let patch = format!("seq {lines} | sed 's/.*/+    total = total + price * &/'");
        let (success, output) =
            second.shell(folder.path(), &format!("{patch} | covey --json {command}"));
        let view: SessionView =
            serde_json::from_str(&output).unwrap_or_else(|_| panic!("{output}"));
        assert_eq!(success, view.row.state == SessionState::Settled, "{view:?}");
        view
    };
    let smol = ModelSoftware::CHAT_MODEL;

    let review =
        run(3, &format!("session start review -o rounds=1 --with model:llama,model:{smol}"));
    assert!(matches!(review.end, Some(SessionEnd::Finished { .. })), "{review:?}");
    assert_ne!(review.text.unwrap().text, "");

    let opinions = run(3, "ask 'Is this code?' --answers 2 --all");
    assert_ne!(opinions.row.answered, 0, "{opinions:?}");

    // The first patch exceeds the context of 2,048 tokens by little, and the second has 50 kB.
    for lines in [250, 1_500] {
        let refused = run(lines, &format!("ask 'Is this code?' --model {smol},llama"));
        assert_eq!(refused.row.answered, 0, "{refused:?}");
        let is_explained = refused
            .journal
            .iter()
            .any(|note| note.text.contains("too long for the model"));
        assert!(is_explained, "{refused:?}");
    }
}
