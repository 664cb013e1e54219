//! `crm_simulate` for files. It builds much faster than `relevo`, which helps when working on the scheduler.

fn main() {
    let live = || Err("this program only reads files; use --xml-file".to_string());
    std::process::exit(simulate::main(std::env::args_os().skip(1).collect(), &live));
}
