//! Passes arguments to one of our own programs on its standard input.
//!
//! Every user can read a command line in the process list, and arguments such as `password=…` must not appear there.

use std::ffi::OsString;
use std::io::{self, BufRead};
use std::os::unix::ffi::OsStringExt;

/// The only argument of a program whose real arguments precede the rest of its standard input.
pub const FROM_STDIN: &str = "--arguments-from-stdin";

/// Maximum total size of the arguments, in bytes. The kernel's usual limit for a command line is 2 MiB.
const MAX_BYTES: u64 = 16 << 20;

/// What to write to the program: the number of arguments, then the arguments, each followed by a zero byte.
///
/// # Errors
/// When an argument contains a zero byte, which a command line cannot contain either.
pub fn encode(arguments: &[impl AsRef<str>]) -> io::Result<Vec<u8>> {
    let mut bytes = format!("{}\0", arguments.len()).into_bytes();
    for argument in arguments.iter().map(AsRef::as_ref) {
        if argument.contains('\0') {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "an argument contains a zero byte"));
        }
        bytes.extend(argument.bytes().chain([0]));
    }
    Ok(bytes)
}

/// The real arguments of this program: those given, or those on standard input if [`FROM_STDIN`] was given.
///
/// # Errors
/// When standard input does not start with the output of [`encode`].
pub fn resolve(given: Vec<OsString>) -> io::Result<Vec<OsString>> {
    if given == [FROM_STDIN] { decode(io::stdin().lock()) } else { Ok(given) }
}

fn decode(input: impl BufRead) -> io::Result<Vec<OsString>> {
    let invalid =
        || io::Error::new(io::ErrorKind::InvalidData, "the arguments on standard input are incomplete");
    let mut input = input.take(MAX_BYTES);
    let mut next = || {
        let mut bytes = Vec::new();
        input.read_until(0, &mut bytes)?;
        if bytes.pop() == Some(0) { Ok(OsString::from_vec(bytes)) } else { Err(invalid()) }
    };
    let count: usize = next()?.to_str().and_then(|text| text.parse().ok()).ok_or_else(invalid)?;
    (0..count).map(|_| next()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_arrive_unchanged_and_the_rest_of_the_input_stays() {
        let arguments = ["a b", "", "password=é\n"];
        let bytes = [encode(&arguments).unwrap(), b"rest".to_vec()].concat();
        let mut input = bytes.as_slice();
        assert_eq!(decode(&mut input).unwrap(), arguments);
        assert_eq!(input, b"rest");
        assert!(decode(&bytes[..8]).is_err(), "a truncated command must not run");
        assert!(encode(&["a\0b"]).is_err());
    }
}
