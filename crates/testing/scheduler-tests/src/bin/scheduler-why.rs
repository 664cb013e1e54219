//! `scheduler-why FILE RESOURCE`: `relevo why` for a file, without the time that it takes to build `relevo`.

fn main() {
    let mut arguments = std::env::args().skip(1);
    let args = simulate::why::Args {
        file: arguments.next().map(Into::into),
        resource: arguments.next(),
        json: false,
        health: None,
        mask: |cib| cib,
    };

    let live = || Err("this program only reads files".to_string());
    std::process::exit(simulate::why::main(args, &live, || None, || None));
}
