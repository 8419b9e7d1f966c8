//! Images, converted on all computers while one of them is lost and another one joins.

use std::{fs, path::Path, thread};

use covey_cluster::{Cluster, Node, pair};

use crate::jobs::{await_job_on, shell};

const IMAGES: usize = 200;
/// Number of images that the first call converts.
const FIRST_CALL_IMAGES: usize = 150;

/// Creates the images, and converts them locally as the reference.
const PREPARE_SCRIPT: &str = "
set -e
/usr/bin/convert -size 64x64 $(yes plasma: | head -n COUNT) +adjoin %03d.png
mkdir ../local
for image in *.png; do /usr/bin/convert $image -strip ../local/${image%png}jpg; done
";

/// Converts an image, and prints the result. After the first fifty, jobs wait for the new computer.
const JOB_SCRIPT: &str = "/usr/bin/convert {} -strip {.}.jpg && \
                   until [ {#} -le 50 ] || [ -e SCRATCH/joined ]; do sleep 0.1; done && \
                   echo {} >> SCRATCH/converted && cat {.}.jpg";

#[test]
fn images_are_converted_once_although_one_computer_is_lost_and_one_joins() {
    let Some(mut cluster) = Cluster::new(3, 1) else { return };
    let mut joiner = Node::new(&cluster.lan, 4, "d", "programs = \"cluster\"");
    joiner.start();
    let scratch = tempfile::tempdir().unwrap();
    let folder = scratch.path().join("images");
    fs::create_dir(&folder).unwrap();
    let [caller, _, victim] = &mut cluster.nodes[..] else {
        panic!("three nodes")
    };
    let caller = &*caller;
    shell(caller, &folder, &PREPARE_SCRIPT.replace("COUNT", &IMAGES.to_string()));

    thread::scope(|scope| {
        let conversion = scope.spawn(|| convert(caller, &folder, FIRST_CALL_IMAGES));
        await_job_on(caller, victim);
        victim.kill();
        pair(&joiner, caller);
        await_job_on(caller, &joiner);
        fs::write(scratch.path().join("joined"), "").unwrap();
        conversion.join().unwrap();
    });

    let converted_count = || {
        let lines = fs::read_to_string(scratch.path().join("converted")).unwrap();
        lines.lines().count()
    };
    let count_before = converted_count();
    shell(caller, &folder, "rm *.jpg");
    convert(caller, &folder, IMAGES);
    assert_eq!(
        converted_count() - count_before,
        IMAGES - FIRST_CALL_IMAGES,
        "what has succeeded is not repeated"
    );
}

/// Converts the first `count` images on all computers. Checks that the outputs, in order, and the
/// fetched files equal the local reference.
fn convert(node: &Node, folder: &Path, count: usize) {
    let job = JOB_SCRIPT.replace("SCRATCH", &folder.parent().unwrap().display().to_string());
    let images = format!("ls *.png | head -n {count}");
    let script = format!(
        "set -e
        covey map --name images --send {{}} --fetch {{.}}.jpg -- sh -c '{job}' ::: $({images}) > ../printed
        cat $({images} | sed 's/^/..\\/local\\//; s/png$/jpg/') > ../expected
        cmp ../printed ../expected
        cat *.jpg | cmp - ../expected"
    );
    shell(node, folder, &script);
}
