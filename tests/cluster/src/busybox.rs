//! The container image of the tests, made from Debian's static busybox.

use std::{
    fs, io,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::Command,
};

/// Image that contains the program `/busybox`, and serves [`PAGE`] at port 80.
///
/// `/cgi-bin/run?APPLET+ARGUMENT` runs a part of busybox in the container.
pub const IMAGE: &str = "localhost/busybox:latest";
/// Text of `/www/index.html`.
pub const PAGE: &str = "hello from a container";
/// Second name of [`IMAGE`]: the image that the documents use, as an engine stores its name.
pub(crate) const DOCUMENTED_IMAGE: &str = "docker.io/library/nginx:1";
/// Default command of [`IMAGE`], as a line of a Dockerfile.
pub(crate) const COMMAND: &str = r#"CMD ["/busybox", "httpd", "-f", "-p", "80", "-h", "/www"]"#;

/// CGI script that runs the busybox applet named in the query, such as `nc+db+5432`, with the input
/// `ping`.
const APPLET_SCRIPT: &str = r#"#!/busybox sh
printf 'Content-Type: text/plain\n\n'
IFS=+
echo ping | /busybox $QUERY_STRING 2>&1
"#;
/// Script that listens at all ports of the agent until the container is stopped.
const SERVE_SCRIPT: &str = r#"#!/busybox sh
for port in $(/busybox env | /busybox sed -n 's/^PORT_[A-Z0-9_]*=//p'); do
    /busybox nc -ll -p "$port" -e /busybox sh /answer &
done
/busybox tail -f /dev/null &
trap exit TERM
wait $!
"#;
/// Script that reads the head of an HTTP request, and responds with the page.
const RESPOND_SCRIPT: &str = r#"#!/busybox sh
while read -r line && [ ${#line} -gt 1 ]; do :; done
printf 'HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n'
/busybox cat /www/index.html
"#;

/// Packs the files of the image into `image.tar` in `folder`, and returns that path.
pub(crate) fn pack(folder: &Path) -> PathBuf {
    let root = folder.join("image");
    write_files(&root).unwrap_or_else(|error| panic!("the image has no files: {error}"));

    let archive = root.with_extension("tar");
    let status = Command::new("tar")
        .arg("-cf")
        .arg(&archive)
        .arg("-C")
        .arg(root)
        .arg(".")
        .status();
    assert!(status.is_ok_and(|status| status.success()), "tar has failed");
    archive
}

fn write_files(root: &Path) -> io::Result<()> {
    let scripts = root.join("www/cgi-bin");
    fs::create_dir_all(&scripts)?;
    fs::write(scripts.join("run"), APPLET_SCRIPT)?;
    fs::set_permissions(scripts.join("run"), fs::Permissions::from_mode(0o755))?;
    fs::write(root.join("www/index.html"), PAGE)?;

    fs::copy("/bin/busybox", root.join("busybox"))?;
    fs::write(root.join("serve"), SERVE_SCRIPT)?;
    fs::write(root.join("answer"), RESPOND_SCRIPT)?;
    fs::create_dir(root.join("bin"))?;
    for applet in ["sh", "sleep"] {
        symlink("/busybox", root.join("bin").join(applet))?;
    }
    Ok(())
}
