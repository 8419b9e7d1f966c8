//! Pauses and ends of real processes.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    os::unix::process::CommandExt as _,
    process::{Command, Stdio},
};

use rustix::process::kill_process_group;

use super::*;

#[test]
fn concurrent_readers_share_one_process_table() {
    let table = ProcessTable(Mutex::new(None));
    let request_time = Instant::now();

    let first = table.since(request_time).unwrap();

    assert!(Arc::ptr_eq(&first, &table.since(request_time).unwrap()));
    assert!(!Arc::ptr_eq(&first, &table.since(Instant::now()).unwrap()));
}

#[tokio::test]
async fn processes_of_other_groups_pause_and_end_with_their_program() {
    let child = "setsid sh -c 'echo $$; exec sleep 1000' & exec sleep 1000".to_owned();
    let node = mark_of(std::process::id(), 0);
    let mark = format!("prlimit --pid $$ --locks=$(({node} + $$)):");
    let daemon = format!("{mark}; (setsid sh -c 'echo $$; exec sleep 1000' &); exec sleep 1000");

    for script in [child, daemon] {
        let mut command = Command::new("sh");
        command.args(["-c", &script]).process_group(0).stdout(Stdio::piped());
        let mut program = command.spawn().unwrap();
        let mut output = BufReader::new(program.stdout.take().unwrap());
        let mut line = String::new();
        output.read_line(&mut line).unwrap();
        let group = Pid::from_child(&program);
        let descendant = line.trim().parse().unwrap();

        kill_process_group(group, Signal::STOP).unwrap();
        let stopped = stop_others(group).await.unwrap();
        assert!(is_stopped(descendant), "{script}");
        drop(stopped);
        assert!(!is_stopped(descendant), "{script}");

        kill(group).await;
        program.wait().unwrap();
        // The pipe reaches its end only after both processes have exited.
        assert_eq!(output.read_to_string(&mut line).unwrap(), 0, "{script}");
    }
}

#[tokio::test]
async fn process_that_began_since_the_last_pause_is_stopped() {
    let script = "while read line; do setsid sh -c 'echo $$; exec sleep 1000' & done";
    let mut command = Command::new("sh");
    command.args(["-c", script]).process_group(0);
    let mut program = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(program.stdout.take().unwrap()).lines();
    let group = Pid::from_child(&program);

    let mut descendants: Vec<i32> = Vec::new();
    for _ in 0..3 {
        writeln!(program.stdin.as_mut().unwrap()).unwrap();
        descendants.push(lines.next().unwrap().unwrap().parse().unwrap());

        let mut stopped = StoppedFamily::new(group);
        stopped.stop_others().await.unwrap();
        assert!(descendants.iter().all(|id| is_stopped(*id)));
    }

    kill(group).await;
    program.wait().unwrap();
}
