//! Command line of a running node, with programs as agents.
#![cfg(test)]
#![cfg(unix)]

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpStream,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Child, Command, Output, Stdio},
    thread,
    time::{Duration, Instant},
};

const COVEY: &str = env!("CARGO_BIN_EXE_covey");
/// Time for which `eventually` waits for a condition.
const CONDITION_TIMEOUT: Duration = Duration::from_secs(60);

/// Process of a node with its own data folder.
struct Node {
    process: Child,
    folder: tempfile::TempDir,
}

impl Node {
    /// Starts a node in the time zone `zone`, and waits for its control endpoint.
    fn start(zone: &str) -> Self {
        Self::start_executable(Path::new(COVEY), zone)
    }

    fn start_executable(executable: &Path, zone: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self { process: Self::spawn(executable, folder.path(), zone), folder }
    }

    /// Kills the node, and starts it again in the time zone UTC.
    fn restart(&mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
        self.process = Self::spawn(Path::new(COVEY), self.folder.path(), "UTC");
    }

    fn spawn(executable: &Path, folder: &Path, zone: &str) -> Child {
        let ports = ["--lobby-port=0", "--fabric-port=0", "--control-port=0"];
        let mut process = Command::new(executable)
            .arg("--data")
            .arg(folder)
            .env("TZ", zone)
            .args(["node", "--no-mdns", "--no-same-machine", "--listen=127.0.0.1"])
            .args(ports)
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut panel = String::new();
        BufReader::new(process.stdout.take().unwrap())
            .read_line(&mut panel)
            .unwrap();
        assert!(panel.starts_with("panel: "), "{panel}");
        assert!(!panel.contains("token"), "a pipe may lead to a journal: {panel}");
        process
    }

    fn run(&self, arguments: &[&str]) -> Output {
        covey(&self.folder).args(arguments).output().unwrap()
    }

    /// Runs a shell script in an empty folder, asserts its success, and returns its standard
    /// output.
    fn shell(&self, script: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let programs = Path::new(COVEY).parent().unwrap().display();
        let output = Command::new("sh")
            .args(["-ec", script])
            .current_dir(&folder)
            .env("COVEY_HOME", self.folder.path())
            .env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap()))
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs a command, asserts its success, and returns its standard output.
    fn run_ok(&self, arguments: &[&str]) -> String {
        let output = self.run(arguments);
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

fn covey(folder: &tempfile::TempDir) -> Command {
    let mut command = Command::new(COVEY);
    command.arg("--data").arg(folder.path());
    command
}

#[test]
fn broadcast_prints_an_answer_and_the_reason_for_the_missing_one() {
    let node = Node::start("UTC");
    let handshake = r#"read line; echo '{"id":0,"result":1}'; read line; "#;
    let brief_script = format!(r#"{handshake} echo '{{"id":1,"result":42}}'; read line"#);
    let long_response =
        r#"printf '{"id":1,"result":"'; head -c 1048575 /dev/zero | tr '\0' x; echo '"}'"#;
    let verbose_script = format!("{handshake} {long_response}; read line");
    node.run_ok(&["start", "brief", "--messages", "--", "sh", "-c", &brief_script]);
    node.run_ok(&["start", "verbose", "--messages", "--", "sh", "-c", &verbose_script]);

    let output = node.run(&["agent", "broadcast", "tell", "--to", "brief,verbose"]);

    assert_eq!(output.status.code(), Some(1), "{output:?}");
    let stdout = String::from_utf8(output.stdout).unwrap();
    let [_, answer, reason, summary] = stdout.lines().collect::<Vec<_>>()[..] else {
        panic!("{stdout}")
    };
    assert!(answer.starts_with("brief ") && answer.ends_with(" 42"), "{answer}");
    assert!(reason.starts_with("verbose ") && reason.contains("The answer exceeds"), "{reason}");
    assert_eq!(summary, "1 of 2 answered");
}

#[test]
fn data_variable_of_a_job_is_its_own_folder() {
    let node = Node::start("UTC");
    let script = r#"touch own; ls "$COVEY_DATA"; covey ls"#;

    let stdout = node.run_ok(&["run", "--", "sh", "-c", script]);

    assert!(stdout.starts_with("own\nNo agents"), "{stdout}");
}

#[test]
fn command_in_an_agent_has_its_environment_and_rights_and_ends_with_it() {
    let node = Node::start("UTC");
    node.run_ok(&["start", "idle", "--keep-data", "--env", "A=b", "--", "sleep", "1000"]);
    let script = r#"
        covey exec -n idle sh -c 'echo $A $COVEY_AGENT; test -d "$COVEY_DATA"; exit 3' || echo $?
        covey exec -n idle covey secret ls 2>/dev/null || echo refused
        covey exec -n idle no-such-program 2>/dev/null || echo $?
        { covey exec -n idle sh -c 'echo $$; exec sleep 1000' || echo $?; } | {
            read process; covey stop idle >/dev/null; cat; kill -0 $process 2>/dev/null || echo dead
        }"#;

    assert_eq!(node.shell(script), "b idle\n3\nrefused\n127\n255\ndead\n");
    assert!(node.run_ok(&["logs", "idle"]).contains("ran a command in the agent"));
}

#[test]
fn command_in_a_confined_agent_is_confined() {
    let node = Node::start("UTC");
    if !is_confining(&node) {
        return;
    }
    node.run_ok(&["start", "idle", "--confine", "--", "sleep", "1000"]);
    let script =
        r#"touch own && ls; cat "${COVEY_ADDRESS_FILE%/*}/../control.json" || echo denied"#;

    assert_eq!(node.run_ok(&["exec", "-n", "idle", "sh", "-c", script]), "own\ndenied\n");
}

#[test]
fn job_above_its_memory_limit_ends_and_nothing_else_does() {
    let node = Node::start("UTC");
    node.run_ok(&["start", "steady", "--", "sleep", "1000"]);
    let neighbour = node.run_ok(&["run", "-n", "-d", "--memory=100", "--", "sleep", "1000"]);
    let hoard = "import time; hoard = bytearray(b'1') * (150 << 20); time.sleep(1000)";

    let output = node.run(&["run", "-n", "--memory=100", "--", "python3", "-c", hoard]);

    assert_eq!(output.status.code(), Some(137), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("memory limit of 100 MiB"));
    assert!(node.run_ok(&["job", "show", neighbour.trim()]).contains("running"));
    assert!(node.run_ok(&["--json", "ls"]).contains(r#""restarts": 0"#));
    node.run_ok(&["status", "steady"]);
}

#[test]
fn job_has_a_lower_priority_than_its_node() {
    let node = Node::start("UTC");

    let output = node.shell("nice; covey run -n -- nice");

    let values: Vec<i32> = output.lines().map(|line| line.parse().unwrap()).collect();
    assert_eq!(values[1], (values[0] + 10).min(19));
}

#[cfg(target_os = "linux")]
#[test]
fn cpu_limit_of_a_job_is_enforced_or_refused() {
    let node = Node::start("UTC");
    let script = "cat /sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)/cpu.max";

    let output = node.run(&["run", "-n", "--cpus=.5", "--", "sh", "-c", script]);

    let is_refused = String::from_utf8_lossy(&output.stderr).contains("cannot limit the CPU time");
    assert!(output.stdout == b"50000 100000\n" || is_refused, "{output:?}");
    assert_eq!(output.status.success(), !is_refused);
}

#[test]
fn job_cannot_act_as_the_user_of_its_node() {
    let node = Node::start("UTC");
    let script = r#"for line in 'invite.create {}' 'node.programs {"programs":"own"}' \
            'person.answer {"question":1,"answer":true}' 'session.answer {}' 'job.list {}'; do
            covey --json api $line | grep -c forbidden_to_program
        done"#;

    let stdout = node.run_ok(&["run", "--", "sh", "-c", script]);

    assert_eq!(stdout, "1\n".repeat(5));
    let events = node.run_ok(&["--json", "api", "event.query", "{}"]);
    assert!(events.contains("job/1") && events.contains("invite.create"), "{events}");
}

/// The default folder leads to the node, so a client that fell back to it would act as the user.
#[test]
fn program_acts_as_the_user_only_if_it_names_the_folder() {
    let mut node = Node::start("UTC");
    let script = r#"mkdir -p home/.local/share/covey
        ln -s "$COVEY_HOME" home/.local/share/covey/default
        cat > try <<'END'
            export XDG_DATA_HOME=$1
            try() { "$@" 2>&1 | grep -oE -m1 'covey://join|may not use|only with its own'; }
            both() {
                try covey api invite.create '{"role":"observer"}'
                try python3 -c 'import covey._connection as c
print(c.current().request("invite.create", {"role": "observer"}))'
            }
            env | grep -c ^COVEY_HOME
            both
            (unset COVEY_ACCESS_TOKEN; both; try covey node store refill)
            (export COVEY_HOME=$2; both)
            try covey --data "$2" api invite.create '{"role":"observer"}'
END
        try="sh $PWD/try $PWD/home/.local/share $COVEY_HOME"
        covey run -n -- $try
        covey start idle -- sleep 1000 > /dev/null
        covey exec -n idle $try"#;
    // Programs have to find the node at its new port.
    node.restart();

    let stdout = node.shell(script);

    let expected = [("0", 1), ("may not use", 2), ("only with its own", 3), ("covey://join", 3)];
    let expected = expected
        .map(|(line, count)| format!("{line}\n").repeat(count))
        .concat();
    assert_eq!(stdout, expected.repeat(2));
}

#[test]
fn job_passes_on_only_its_own_secrets_and_reads_only_its_own_jobs() {
    let node = Node::start("UTC");
    let script = r#"printf 'correct horse' | covey secret set MINE > /dev/null
        printf 'battery staple' | covey secret set OTHER > /dev/null
        covey run -n -- echo private > /dev/null
        run='covey run -n --secret MINE --'
        $run $run sh -c 'echo ${#MINE}'
        $run covey --json run -n --secret OTHER -- true | grep -c forbidden_to_program
        $run covey --json job show 1 | grep -c forbidden_to_program
        $run covey --json task show 1 | grep -c forbidden_to_program
        $run sh -c 'covey job wait $(covey run -n -d -- true) && echo waited'"#;

    assert_eq!(node.shell(script), "13\n1\n1\n1\nwaited\n");
}

#[test]
fn output_with_a_secret_reaches_a_file_unchanged_and_no_display() {
    let node = Node::start("UTC");
    let script = r#"printf 'correct horse' | covey secret set PASSWORD > /dev/null
        run='covey run -n --secret PASSWORD --'
        $run printenv PASSWORD
        covey api job.output '{"job":1}' | grep -cF '***'
        covey map --secret PASSWORD -- printenv {} ::: PASSWORD

        archive='yes "$PASSWORD" | head -9000 > a; tar c --mtime @0 --mode 600 a'
        $run sh -c "$archive" > job.tar
        PASSWORD='correct horse' sh -c "$archive" | cmp - job.tar

        printf 'battery staple' | covey secret set PASSWORD > /dev/null
        covey job logs 1"#;

    assert_eq!(node.shell(script), "correct horse\n1\ncorrect horse\ncorrect horse\n");
}

#[test]
fn short_secret_reaches_a_pipe_unchanged_and_no_display() {
    let node = Node::start("UTC");
    let script = r#"printf hunter2 | covey secret set PASSWORD > /dev/null
        covey run -n --secret PASSWORD -- printenv PASSWORD
        covey api job.output '{"job":1}' | grep -cF '***'"#;

    assert_eq!(node.shell(script), "hunter2\n1\n");
}

#[test]
fn token_of_a_job_ends_with_the_job() {
    let node = Node::start("UTC");
    let script = r#"token=$(covey run -n -- sh -c 'covey ls > /dev/null && echo $COVEY_ACCESS_TOKEN')
        echo ${#token}
        COVEY_ACCESS_TOKEN=$token covey --json ls | grep -c unauthorized"#;

    assert_eq!(node.shell(script), "64\n1\n");
}

#[test]
fn agent_starts_no_job_and_is_named_in_its_events() {
    let node = Node::start("UTC");
    let script =
        "covey run -n -d -- true; covey event append probe.ran; echo probed; exec sleep 1000";

    node.run_ok(&["start", "probe", "--wait", "0s", "--", "sh", "-c", script]);

    let log = || String::from_utf8_lossy(&node.run(&["logs", "probe"]).stdout).into_owned();
    eventually("the script has run", || log().contains("probed"));
    assert!(log().contains("An agent may not use the command job.run"), "{}", log());
    let events = node.run_ok(&["--json", "api", "event.query", "{}"]);
    let events: serde_json::Value = serde_json::from_str(&events).unwrap();
    assert!(events.to_string().contains(r#""source":"probe""#), "{events}");
}

/// Each line of the script prints its name if the attempt succeeds.
#[test]
fn confined_job_reaches_only_its_own_and_stated_paths() {
    const ATTEMPTS: &str = r#"exec 2> /dev/null
        touch own "$HOME/own" "$TMPDIR/own" && echo own
        cat "$0/in/file" && touch "$0/out/file" && echo stated
        covey ls > /dev/null && echo covey
        touch "$0/in/new" && echo write
        cat "$0/key" && echo key
        cat "${COVEY_ADDRESS_FILE%/*}/../control.json" && echo token
        cat "/proc/$PPID/cmdline" && echo process
        cat "/proc/$PPID/root$0/key" && echo root
        kill -0 $PPID && echo signal
        python3 -c 'import socket; socket.socket(socket.AF_UNIX)' && echo socket
        python3 -c 'import socket; socket.socket(socket.AF_INET)' && echo network
        covey run -n -- cat "$0/key" && echo child
        covey run -n --confine --allow-read "$0" -- true && echo wider
        covey run -n --confine --allow-read "$0/in" -- ls "$0/in""#;
    let node = Node::start("UTC");
    if !is_confining(&node) {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().canonicalize().unwrap();
    let path = |name: &str| root.join(name).display().to_string();
    for (name, file) in [("in", "in/file"), ("out", "key")] {
        fs::create_dir(path(name)).unwrap();
        fs::write(path(file), "").unwrap();
    }
    let (read, write) = (path("in"), path("out"));
    let options = ["run", "--confine", "--allow-read", &read, "--allow-write", &write];
    let command = ["--env", "PATH=/usr/bin:/bin", "--", "sh", "-c"];
    let programs = Path::new(COVEY).parent().unwrap().display();
    let script = format!("PATH=$PATH:'{programs}'\n{ATTEMPTS}");

    let stdout =
        node.run_ok(&[&options[..], &command, &[script.as_str(), root.to_str().unwrap()]].concat());

    assert_eq!(stdout, "own\nstated\ncovey\nnetwork\nfile\n");
}

#[test]
fn confined_agent_keeps_data_and_its_variables_do_not_reach_the_guard() {
    let node = Node::start("UTC");
    if !is_confining(&node) {
        return;
    }
    // The dynamic linker writes a file for each process that gets these variables.
    let folder = tempfile::tempdir().unwrap();
    let output = format!("LD_DEBUG_OUTPUT={}/linker", folder.path().display());
    let options =
        ["--wait", "0s", "--keep-data", "--confine", "-e", "LD_DEBUG=statistics", "-e", &output];
    let script = r#"touch "$COVEY_DATA/own" && ! ls "${COVEY_ADDRESS_FILE%/*}/.." &&
            echo "kept $LD_DEBUG"
        exec sleep 1000"#;

    node.run_ok(&[&["start", "probe"][..], &options, &["--", "sh", "-c", script]].concat());

    eventually("the script has run", || {
        String::from_utf8_lossy(&node.run(&["logs", "probe"]).stdout).contains("kept statistics")
    });
    assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
}

/// Returns `true` if the system can confine programs; otherwise checks that the node refuses them.
fn is_confining(node: &Node) -> bool {
    let runtime = serde_json::json!({ "kind": "program", "command": ["true"], "confinement": {} });
    let request = serde_json::json!({ "spec": { "name": "probe", "runtime": runtime } });
    let preview = node.run_ok(&["api", "agent.preview", &request.to_string()]);
    let can_confine = covey_runner::can_confine();
    assert_eq!(preview.contains("cannot confine"), !can_confine, "{preview}");
    if !can_confine {
        eprintln!("SKIPPED: confined programs need Landlock of Linux 6.12");
    }
    can_confine
}

#[test]
fn map_of_the_panel_continues_after_a_restart_and_repeats_no_finished_input() {
    // Logs each input, and holds every input but `a` until the file `$GATE` exists.
    const COMMAND: &str = r#"echo {} >> "$LOG"
until test {} = a || test -e "$GATE" || ! test -e "$LOG"; do sleep 0.05; done
cp {} {}.out"#;
    let mut node = Node::start("UTC");
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name);
    let read = |name: &str| fs::read_to_string(path(name)).unwrap_or_default();
    for input in ["a", "b"] {
        fs::write(path(input), input).unwrap();
    }
    let map = serde_json::json!({
        "command": COMMAND,
        "inputs": [path("a"), path("b")],
        "results": path("results"),
        "env": { "LOG": path("log"), "GATE": path("gate") },
    });
    let has_successes = |node: &Node, count: u64| {
        let maps = serde_json::from_slice(&node.run(&["api", "map.list"]).stdout);
        maps.is_ok_and(|maps: serde_json::Value| maps[0]["succeeded"] == count)
    };
    node.run_ok(&["api", "map.start", &map.to_string()]);
    eventually("the first input is done", || has_successes(&node, 1));

    node.restart();
    fs::write(path("gate"), "").unwrap();

    eventually("both inputs are done", || has_successes(&node, 2));
    assert_eq!([read("results/a.out"), read("results/b.out")], ["a", "b"]);
    assert_eq!(fs::read_dir(path("results")).unwrap().count(), 2);
    assert_eq!(read("log").lines().filter(|input| *input == "a").count(), 1);
}

#[test]
fn detached_map_survives_a_restart_and_keeps_its_results() {
    let mut node = Node::start("UTC");
    let folder = tempfile::tempdir().unwrap();
    let gate = folder.path().join("gate");
    let job =
        r#"until test -e "$GATE" || ! test -e "${GATE%/*}"; do sleep 0.05; done; tee {}.out < {}"#;
    let id = node.shell(&format!(
        "echo one > a; echo two > b
        covey map --detach -j 1 -e GATE={} --send {{}} --fetch {{}}.out -- sh -c '{job}' ::: a b
        rm a b",
        gate.display()
    ));

    node.restart();
    fs::write(gate, "").unwrap();

    let script =
        format!("echo mine > b.out; covey job map wait {} || echo $?; cat *.out*", id.trim());
    assert_eq!(node.shell(&script), "one\ntwo\n1\none\nmine\ntwo\n");
}

#[test]
fn failed_map_names_the_argument_and_keeps_its_total() {
    let node = Node::start("UTC");
    let script = "covey map -j 1 -- test a = ::: a b c d e 2>&1 || covey job map ls";

    let stdout = node.shell(script);

    assert!(stdout.contains("for \"b\" ended with exit code 1"), "{stdout}");
    assert!(stdout.contains(" 1/5 "), "{stdout}");
}

#[test]
fn map_stops_at_a_failure_unless_it_keeps_going() {
    let node = Node::start("UTC");
    let script = r#"
        job="echo {} | tee -a $PWD/runs; test {} != b || test -e $PWD/mended"
        covey map -j 1 -- sh -c "$job" ::: a b c || echo $?
        touch a c; covey map -j 1 --keep-going --send {} -- sh -c "$job" ::: a missing c || echo $?
        id=$(covey map --detach -j 1 -- sh -c "$job" ::: a b c)
        covey job map wait $id || echo $?
        touch mended; covey job map resume $id > /dev/null; covey job map wait $id
        covey map -- false < /dev/null && tr -d '\n' < runs"#;

    let stdout = node.shell(script);

    assert_eq!(stdout.replace('\n', " "), "a b 1 a c 1 a b 1 a b c abacabbc");
}

#[test]
fn jobs_of_a_map_end_with_the_command() {
    let node = Node::start("UTC");
    // No computer has the label, so the jobs stay queued.
    let script = "
        covey map -j 2 --needs scanner=yes -- true ::: a b c &
        while kill -0 $! && [ $(covey job ls | grep -c queued) != 2 ]; do :; done
        kill -KILL $!";

    node.shell(script);

    eventually("both jobs are cancelled", || {
        node.run_ok(&["job", "ls"]).matches("cancelled").count() == 2
    });
}

#[test]
fn kill_after_the_stop_timeout_is_an_event() {
    let node = Node::start("UTC");
    let script = "trap '' TERM; echo ready; exec sleep 1000";
    node.run_ok(&["start", "saver", "--stop-timeout", "100ms", "--", "sh", "-c", script]);
    eventually("it ignores SIGTERM", || node.run_ok(&["logs", "saver"]).contains("ready"));

    node.run_ok(&["stop", "saver"]);

    eventually("the kill is reported", || {
        let events = node.run_ok(&["event", "query"]);
        events
            .lines()
            .any(|line| line.contains("saver stopped") && line.contains("killed after 100ms"))
    });
}

#[test]
fn map_works_on_the_sent_file_whatever_its_name() {
    let node = Node::start("UTC");
    let script = r#"
        mkdir here there; cd there; echo one > '$(touch PWNED).txt'; echo two > "it's a.txt"; cd ../here
        find "$PWD/../there" -type f -print0 |
            covey map -0 --send {} --fetch {}.gz -- sh -c 'gzip {} && test ! -e PWNED'
        LC_ALL=C ls -A . ../there"#;

    let stdout = node.shell(script);

    let expected_listing = "$(touch PWNED).txt\n$(touch PWNED).txt.gz\nit's a.txt\nit's a.txt.gz\n";
    assert_eq!(stdout, format!(".:\n\n../there:\n{expected_listing}"));
}

#[test]
fn job_fails_if_its_files_collide_or_are_missing() {
    let node = Node::start("UTC");
    let script = "
        covey map --keep-going --fetch out -- sh -c 'echo {} > out' ::: a b c || echo $?
        cat out*
        covey run --fetch none -- true || echo $?
        covey map --name once --fetch none -- sh -c \"echo {} >> $PWD/runs\" ::: x || echo $?
        covey map --name once --fetch none -- sh -c \"echo {} >> $PWD/runs\" ::: x || cat runs";

    assert_eq!(node.shell(script), "2\na\nb\nc\n1\n1\nx\nx\n");
}

#[test]
fn files_of_a_job_can_be_fetched_again_and_replace_nothing() {
    let node = Node::start("UTC");
    let script = "
        covey run --fetch film -- sh -c 'echo result > film'
        rm film && covey job fetch 1 && echo edit >> film
        covey job fetch 1 || cat film";

    assert_eq!(node.shell(script), "fetched the files of job 1\nresult\nedit\n");
}

#[test]
fn job_gets_the_environment_of_a_terminal() {
    let node = Node::start("UTC");
    let script = r#"
        seq 2 | while read n; do covey run -n -- echo $n; done
        covey run -- echo $(seq 20000) | wc -w
        printf 'caf\351\n' | covey map -- printf %s | od -An -tx1
        covey run -- sh -c 'echo ${USER:+user} ${LOGNAME:+name} ${SHELL:+shell} $PYTHONUNBUFFERED'"#;

    let stdout = node.shell(script);

    let words: Vec<_> = stdout.split_whitespace().collect();
    assert_eq!(words.join(" "), "1 2 20000 63 61 66 e9 user name shell 1");
}

#[test]
fn command_line_works_in_an_agent_with_data() {
    let node = Node::start("UTC");
    let script = "covey ls; exec sleep 1000";

    node.run_ok(&["start", "probe", "--wait", "0s", "--keep-data", "--", "sh", "-c", script]);

    eventually("the agent lists itself", || {
        String::from_utf8_lossy(&node.run(&["logs", "probe"]).stdout).contains("COMPUTER")
    });
}

#[test]
fn program_runs_in_the_time_zone_of_its_node() {
    let node = Node::start("XYZ-9");
    let script = r#"date +%Z%z >&2; read line; echo '{"id":0,"result":1}'; read line"#;

    node.run_ok(&["start", "clock", "--messages", "--", "sh", "-c", script]);

    eventually("the zone is logged", || node.run_ok(&["logs", "clock"]).contains("XYZ+0900"));
}

#[cfg(target_os = "linux")]
#[test]
fn guard_binary_guards_the_agents() {
    let node = Node::start("UTC");

    node.run_ok(&["start", "talker", "--", "sh", "-c", "echo runs; sleep 1000"]);
    eventually("it runs", || node.run_ok(&["logs", "talker"]).contains("runs"));

    let program = guard_of(&node);
    assert!(program.ends_with("covey-guard"), "{program:?}");
}

#[cfg(target_os = "linux")]
#[test]
fn node_without_the_guard_binary_guards_agents_itself() {
    // A hard link needs the file system of the executable.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let lone_executable = folder.path().canonicalize().unwrap().join("covey");
    fs::hard_link(COVEY, &lone_executable).unwrap();
    let mut node = Node::start_executable(&lone_executable, "UTC");
    let script = "sleep 1000 & echo child=$!; wait";
    node.run_ok(&["start", "parent", "--", "sh", "-c", script]);
    eventually("it runs", || node.run_ok(&["logs", "parent"]).contains("child="));
    let log = node.run_ok(&["logs", "parent"]);
    let child = log
        .split_whitespace()
        .find_map(|word| word.strip_prefix("child="))
        .unwrap();
    let child_runs = || fs::read_link(format!("/proc/{child}/exe")).is_ok();
    assert_eq!(guard_of(&node), lone_executable);
    assert!(child_runs(), "{log}");

    node.process.kill().unwrap();

    eventually("the child of the program ends", || !child_runs());
}

/// Returns the executable of the guard that watches the programs of a node.
#[cfg(target_os = "linux")]
fn guard_of(node: &Node) -> std::path::PathBuf {
    let parent = node.process.id().to_string();
    let pgrep_output = Command::new("pgrep")
        .args(["-P", &parent, "-f", "__guard watch"])
        .output();
    let guard: u32 = String::from_utf8(pgrep_output.unwrap().stdout)
        .unwrap()
        .trim()
        .parse()
        .unwrap();
    fs::read_link(format!("/proc/{guard}/exe")).unwrap()
}

#[test]
fn program_gets_a_file_above_the_limit_of_specifications() {
    let node = Node::start("UTC");
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("large");
    fs::write(&file, vec![7; 2 << 20]).unwrap();
    let script = "wc -c < large; sleep 1000";

    node.run_ok(&["start", "reader", "--file", file.to_str().unwrap(), "--", "sh", "-c", script]);

    eventually("its size is logged", || node.run_ok(&["logs", "reader"]).contains("2097152"));
}

#[test]
fn existing_data_folder_becomes_private_unless_all_users_share_it() {
    let folder = tempfile::tempdir().unwrap();
    let set_mode = |mode| fs::set_permissions(folder.path(), fs::Permissions::from_mode(mode));
    let mode = || fs::metadata(folder.path()).unwrap().permissions().mode() & 0o7777;
    set_mode(0o1777).unwrap();
    assert!(covey_os::folder::make_private(folder.path()).is_err());
    assert_eq!(mode(), 0o1777);
    set_mode(0o755).unwrap();

    let mut process = Node::spawn(Path::new(COVEY), folder.path(), "UTC");
    process.kill().unwrap();
    process.wait().unwrap();

    assert_eq!(mode(), 0o700);
}

#[test]
fn open_passes_the_panel_to_the_browser_without_the_token() {
    let folder = tempfile::tempdir().unwrap();
    let opener = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };
    let opener = folder.path().join(opener);
    let address_file = folder.path().join("opened");
    fs::write(&opener, format!("#!/bin/sh\necho \"$1\" > '{}'\n", address_file.display())).unwrap();
    fs::set_permissions(&opener, fs::Permissions::from_mode(0o755)).unwrap();
    let node = Node::start("UTC");
    let open = || {
        let mut command = covey(&node.folder);
        command.env_remove("SUDO_USER");
        command
            .arg("open")
            .env("PATH", folder.path())
            .env("DISPLAY", ":0")
            .output()
            .unwrap()
    };

    let under_sudo = covey(&node.folder)
        .arg("open")
        .env("SUDO_USER", "ada")
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&under_sudo.stderr).contains("under `sudo`"));
    let with_browser = open();
    let address = || fs::read_to_string(&address_file).unwrap_or_default();
    eventually("the browser gets the address", || address().ends_with('\n'));
    let stdout = String::from_utf8(with_browser.stdout.clone()).unwrap();
    let panel = stdout.trim();
    // The file is parsed here, because a use of `covey_node` would link the node into these tests.
    let endpoint = fs::read(node.folder.path().join("control.json")).unwrap();
    let endpoint: serde_json::Value = serde_json::from_slice(&endpoint).unwrap();
    let token = endpoint["token"].as_str().unwrap();
    assert_eq!(endpoint["url"], panel, "only a terminal gets the token");
    assert!(address().starts_with(&format!("{panel}/login/")), "{}", address());
    assert!(!address().contains(token), "other users can read command lines");
    fs::remove_file(&opener).unwrap();
    let without_browser = open();

    assert!(panel.starts_with("http://127.0.0.1:"), "{panel}");
    assert!(with_browser.stderr.is_empty(), "{with_browser:?}");
    assert_eq!(without_browser.stdout, with_browser.stdout);
    let note = String::from_utf8(without_browser.stderr).unwrap();
    assert!(note.starts_with("no browser was opened"), "{note}");
    assert!(note.contains("an address that signs you in"), "{note}");
    let json = covey(&node.folder)
        .args(["--json", "open"])
        .env("PATH", folder.path())
        .output();
    let json = String::from_utf8(json.unwrap().stdout).unwrap();
    assert!(json.contains(panel) && !json.contains(token), "{json}");
}

#[test]
fn node_serves_the_embedded_panel() {
    let node = Node::start("UTC");
    let url = fs::read_to_string(covey_os::profile::address_file(node.folder.path())).unwrap();
    let mut stream = TcpStream::connect(url.trim_start_matches("http://")).unwrap();

    stream
        .write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
        .unwrap();
    let page = std::io::read_to_string(stream).unwrap();

    assert!(page.starts_with("HTTP/1.1 200") && page.contains("<html"), "{page}");
}

/// A person's messages have no sending agent, even if a session name is given for the rate limits.
#[test]
fn session_of_a_publisher_is_no_sender() {
    let node = Node::start("UTC");
    let script = r#"read line; echo '{"id":0,"result":1}'; cat >&2"#;
    node.run_ok(&["start", "listener", "--messages", "--", "sh", "-c", script]);
    node.run_ok(&["topic", "subscribe", "news", "listener"]);

    let news = r#"{ "topic": "news", "body": "b", "session": "planner" }"#;
    node.run_ok(&["api", "topic.publish", news]);

    let message = r#""params":{"body":"b","from":null,"topic":"news"}"#;
    eventually("the message is logged", || node.run_ok(&["logs", "listener"]).contains(message));
}

/// A script may guard a step by the exit code, also when `git diff` prints nothing.
#[test]
fn session_about_an_empty_input_exits_by_its_result() {
    let node = Node::start("UTC");
    let start = "covey --json session start majority --about Safe --with model:none --answer 1s";

    let output = node.shell(&format!("true | {start} || echo $?"));

    assert!(output.contains("journal") && output.ends_with("\n1\n"), "{output}");
}

#[test]
fn refused_rename_states_the_valid_names() {
    let node = Node::start("UTC");

    for name in ["", "a\nb", &"x".repeat(300)] {
        let output = node.run(&["node", "rename", name]);

        let error = String::from_utf8(output.stderr).unwrap();
        assert!(!output.status.success() && error.contains("1 to 40 characters"), "{error}");
    }
}

#[test]
fn service_with_replicas_is_addressed_by_its_name() {
    let node = Node::start("UTC");
    let script = "echo I am $COVEY_AGENT; exec sleep 1000";
    let status = || node.run(&["status", "web"]).status.code();
    node.run_ok(&["start", "web", "--replicas", "2", "--", "sh", "-c", script]);

    eventually("the log has the lines of both replicas", || {
        let log = node.run_ok(&["logs", "web"]);
        let has_line_of =
            |name: &str| log.lines().any(|line| line.starts_with(name) && line.ends_with(name));
        has_line_of("web.1") && has_line_of("web.2")
    });
    assert_eq!(node.run_ok(&["logs", "web", "--tail", "1"]).lines().count(), 1);
    let details = node.run_ok(&["show", "web"]);
    assert!(["web.1 ", "web.2 ", script].iter().all(|part| details.contains(part)), "{details}");
    assert!(node.run_ok(&["agent", "why", "web"]).contains("--- web.2 ---"));
    assert_eq!(status(), Some(0));
    node.run_ok(&["stop", "web"]);
    eventually("the service is stopped", || status() == Some(5));
    node.run_ok(&["start", "web"]);
    assert_eq!(status(), Some(0));
    node.run_ok(&["restart", "web"]);
    node.run_ok(&["rm", "web"]);
    eventually("the service is removed", || status() == Some(1));
}

#[test]
fn stop_and_restart_report_their_outcome() {
    let node = Node::start("UTC");
    let folder = tempfile::tempdir().unwrap();
    let broken = folder.path().join("broken");
    let script = format!(
        "test -e {} && exit 3; exec python3 -m http.server --bind 127.0.0.1 $PORT",
        broken.display()
    );
    node.run_ok(&["start", "web", "--port", "0", "--", "sh", "-c", &script]);

    assert_eq!(node.run_ok(&["stop", "web"]).trim(), "stopped web");
    assert_eq!(node.run_ok(&["restart", "web"]).trim(), "restarted web");
    node.run_ok(&["status", "web"]);

    fs::write(broken, "").unwrap();
    let failure = node.run(&["restart", "web"]);
    assert_eq!(failure.status.code(), Some(1), "{failure:?}");
    assert!(String::from_utf8_lossy(&failure.stderr).contains("code 3"), "{failure:?}");
}

#[test]
fn ps_hides_only_what_has_stopped_without_a_fault() {
    let node = Node::start("UTC");
    node.shell(
        "covey start running --builtin echo
        covey start stopped -- sleep 900; covey stop stopped
        covey start -d --name waiting --builtin echo --needs room=none
        ! covey start crashed --restart temporary -- false",
    );

    eventually("the stopped agent is hidden", || {
        node.run_ok(&["ps", "-q"]) == "crashed\nrunning\nwaiting\n"
    });
    assert_eq!(node.run_ok(&["ps", "-aq"]), "crashed\nrunning\nstopped\nwaiting\n");
}

#[test]
fn output_for_people_has_names_instead_of_ids_and_json() {
    let node = Node::start("UTC");

    let output = node.shell(
        "exec 2>&1
        echo 'sleep 900' > app.sh; covey start app --keep-data -- sh app.sh
        echo 'sleep 901' > app.sh; covey start app --keep-data --replace -e MODE=fast -- sh app.sh
        job=$(covey run --detach -- true 2> /dev/null); covey job wait $job
        covey setting set locks.lease=20s
        covey node freeze
        covey status || true
        for line in nodes 'node show' ls 'show app' 'agent why app' 'history app' 'setting ls' \\
            'setting history' 'job ls' \"job show $job\" 'task ls' \"task show $job\" balancer \\
            'problem rules' uptime; do
            covey $line
        done",
    );

    // The host name of a container is a hexadecimal id, and it is the name of this computer.
    let status: serde_json::Value =
        serde_json::from_slice(&node.run(&["status", "--json"]).stdout).unwrap();
    let output = output.replace(status["name"].as_str().unwrap(), "NAME");
    let is_id = |word: &str| word.len() >= 8 && word.chars().all(|c| c.is_ascii_hexdigit());
    assert_eq!(output.split(|c: char| !c.is_alphanumeric()).find(|it| is_id(it)), None, "{output}");
    assert!(!output.contains(['{', '}']), "{output}");

    for text in [
        "file app.sh: changed",
        "variable MODE: – → fast",
        "set locks.lease for all computers",
        "frozen by NAME",
    ] {
        assert!(output.contains(text), "{text}: {output}");
    }
    let members = node.run_ok(&["nodes"]);
    let titles: Vec<&str> = members.split_whitespace().take(7).collect();
    assert_eq!(titles, ["NAME", "STATE", "ROLE", "AGENTS", "CPU", "MEMORY", "DISK"]);
}

#[test]
fn logs_are_selected_by_time_and_service_from_the_whole_log() {
    let node = Node::start("UTC");
    let script = "echo '[db] old'; sleep 0.5; echo '[web] [db] new'; seq 700; exec sleep 900";
    node.run_ok(&["start", "app", "--", "sh", "-c", script]);
    let logs = |options: &str| node.shell(&format!("covey logs app {options}"));
    eventually("all lines are logged", || logs("").contains("  700\n"));
    let first_new_line = logs("-t --service web");
    let (time, _) = first_new_line.split_once(' ').unwrap();

    for follow in ["", "-f --until $(($(date +%s) + 3))"] {
        let log = logs(&format!("--since {time} {follow}"));
        let lines: Vec<_> = log.lines().filter(|line| !line.contains("covey: ")).collect();
        assert!(lines.len() == 701 && lines[0].ends_with("new"), "{follow}: {log}");
    }
    assert!(logs(&format!("--until {time} --search [db]")).ends_with("old\n"));
    assert_eq!(logs("--since 10m --tail 3").lines().count(), 3);
    assert_eq!(logs("--service db").lines().count(), 1);
}

#[test]
fn empty_ledger_is_exported_with_its_header() {
    let node = Node::start("UTC");

    assert_eq!(node.shell("covey ledger export --format csv").lines().count(), 1);
}

#[test]
fn errors_are_json_for_programs() {
    let node = Node::start("UTC");
    let empty_folder = tempfile::tempdir().unwrap();

    for (output, exit_code, code) in [
        (node.run(&["--json", "show", "nobody"]), 1, "failed"),
        (node.run(&["--json", "stop", "nobody"]), 1, "unknown_agent"),
        (node.run(&["kill", "nobody", "--json"]), 2, "usage"),
        (covey(&empty_folder).args(["ls", "--json"]).output().unwrap(), 3, "not_connected"),
    ] {
        let reply: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();

        assert_eq!(output.status.code(), Some(exit_code), "{output:?}");
        assert_eq!(reply["error"]["code"], code, "{reply}");
        assert!(reply["error"]["message"].is_string(), "{reply}");
    }
}

#[test]
fn wait_returns_the_exit_code_of_a_detached_job() {
    let node = Node::start("UTC");

    assert_eq!(node.shell("covey job wait $(covey run -n -d -- sh -c 'exit 7') || echo $?"), "7\n");
}

#[cfg(target_os = "linux")]
#[test]
fn bash_zsh_and_fish_complete_the_names_of_agents_and_computers() {
    let node = Node::start("UTC");
    node.run_ok(&["node", "rename", "kitchen"]);
    node.run_ok(&["start", "greeter", "--builtin", "echo", "--replicas", "2"]);
    node.run_ok(&["start", "adder", "--builtin", "counter"]);
    // `script` gives the shell a terminal, at which the Tab key completes a word.
    let typing_script = |shell: &str, setup: &str| {
        let keys = format!(r"{setup}\ncovey mov\tadd\tkit\t> moved\nexit\n");
        format!(
            "printf '{keys}' | HOME=$PWD TERM=dumb script -qc '{shell}' /dev/null >&2; cat moved"
        )
    };
    let bash = typing_script("bash --norc", "source <(covey completion bash)");
    let zsh_setup = "covey completion zsh > _covey; fpath+=$PWD; autoload compinit; compinit -u -D";
    let zsh = typing_script("zsh -f", zsh_setup);
    let fish = r#"HOME=$PWD fish -N -c 'covey completion fish | source
        complete -C "covey logs gr"; complete -C "covey run --on k"'"#;

    // Retry, because completion returns nothing if the node responds too slowly.
    eventually("bash completes", || node.shell(&bash) == "adder is on kitchen\n");
    eventually("zsh completes", || node.shell(&zsh) == "adder is on kitchen\n");
    eventually("fish completes", || node.shell(fish) == "greeter\ngreeter.1\ngreeter.2\nkitchen\n");
}

#[test]
fn completion_without_a_node_is_silent() {
    let empty_folder = tempfile::tempdir().unwrap();
    let mut command = Command::new(COVEY);
    command
        .args(["--", "covey", "--data"])
        .arg(empty_folder.path())
        .args(["logs", "gr"]);

    let output = command.env("COVEY_COMPLETE", "fish").output().unwrap();

    assert!(output.status.success(), "{output:?}");
    assert!(output.stdout.is_empty() && output.stderr.is_empty(), "{output:?}");
}

#[test]
fn manual_has_a_page_for_each_command() {
    let folder = tempfile::tempdir().unwrap();

    assert!(
        covey(&folder)
            .arg("manual")
            .arg(folder.path())
            .status()
            .unwrap()
            .success()
    );

    let page = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    assert!(page("covey.1").contains("Exit codes:"));
    assert!(page("covey-start.1").contains("affinity"));
    assert!(page("covey-coordination-lock-acquire.1").contains("fencing token"));
    assert!(page("covey-schedule-add.1").contains("Cron line"));
}

fn eventually(what: &str, mut condition: impl FnMut() -> bool) {
    let deadline = Instant::now() + CONDITION_TIMEOUT;
    while !condition() {
        assert!(Instant::now() < deadline, "never: {what}");
        thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn apply_changes_only_what_differs_and_an_export_gives_the_same_cluster() {
    let [first, second] = [(); 2].map(|()| Node::start("UTC"));
    let file = r#"
name: lab
x-covey:
  agents:
    greeter:
      runtime:
        kind: program
        command: [sh, -c, 'echo "$${WORD}" | tr a-z A-Z; exec sleep 900']
        env: { WORD: "${WORD}", COUNT: 3 }
    spare: { runtime: { kind: builtin, agent: echo }, stopped: true }
  schedules:
    yearly: { cron: "0 0 1 1 *", job: { command: ["true"], timeout_ms: 60000 } }
"#;
    let apply = |word: &str| {
        let output = first.shell(&format!(
            "cat > compose.yaml <<'END'{file}END\necho WORD={word} > .env; covey apply --yes"
        ));
        assert!(!output.contains(word), "a secret is shown: {output}");
        output
    };

    assert!(apply("horse").contains("greeter: added\nspare: added\nschedule lab/yearly: added"));
    assert!(apply("horse").contains("nothing to change"));
    assert!(apply("battery").trim_end().ends_with("\ngreeter: changed"));

    let export = first.shell("covey export");
    let exported_again = second.shell(&format!(
        "cat > all.yaml <<'END'\n{}\nEND\ncovey apply all.yaml --yes >&2; covey export",
        export.trim_end()
    ));
    assert!(
        export.contains("stopped: true") && export.contains("Keep this file private"),
        "{export}"
    );
    assert_eq!(exported_again, export);
}
