//! Build script of the program `covey`.

#![expect(clippy::print_stdout, reason = "cargo reads its instructions from the output")]

mod link;
mod panel;

fn main() -> std::io::Result<()> {
    link::configure()?;
    panel::embed()
}
