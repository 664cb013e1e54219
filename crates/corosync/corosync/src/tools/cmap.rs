//! `corosync-cmapctl`: reads, writes and watches the configuration map.

use std::ffi::OsString;
use std::io::{Read as _, Write as _};
use std::os::fd::AsFd;

use corosync_client::{Cmap, CmapEvent, Map, Status, Value, track};
use sys::{Interest, Poller};

use super::cpg::printable;
use super::{EXIT_FAILURE, EXIT_OK, Failed, arguments, code, reason};

mod help;

const PROGRAM: &str = "corosync-cmapctl";

#[derive(Clone, Debug, PartialEq, Eq)]
enum Action {
    Print,
    Get,
    Set,
    Delete,
    DeletePrefix,
    Load(String),
    Track { prefix: bool },
    Clear(String),
}

struct Options {
    action: Action,
    map: Map,
    binary: bool,
    quiet: bool,
    words: Vec<String>,
}

#[derive(Debug, thiserror::Error)]
enum CmapError {
    #[error(transparent)]
    Usage(#[from] super::UsageError),
    #[error("argument to -C should be 'knet', 'totem', 'ipc', 'schedmiss' or 'all'")]
    InvalidStatistics,
    #[error("invalid map name, must be 'default', 'icmap' or 'stats'")]
    InvalidMap,
    #[error("Expected key after options")]
    MissingKey,
    #[error("At least 3 parameters are expected for set")]
    MissingValue,
    #[error("Failed to initialize the cmap API. Error {0}")]
    Open(Failed),
    #[error("Failed to add tracking function. Error {0}")]
    Track(Failed),
    #[error("Dispatch error {0}")]
    Dispatch(Failed),
    #[error("Failed to initialize iteration. Error {0}")]
    Iterate(Failed),
    #[error("Can't get key {0}. Error {1}")]
    Get(String, Failed),
    #[error("Failed to set key {0}. Error {1}")]
    Set(String, Failed),
    #[error("Can't delete key {0}. Error {1}")]
    Delete(String, Failed),
    #[error("{text} is not valid {kind} type value")]
    InvalidValue { text: String, kind: String },
    #[error("{text} is not valid {kind} integer")]
    OutOfRange { text: String, kind: String },
    #[error("Unknown type {0}")]
    UnknownType(String),
    #[error("Both type and value for key {0} are required")]
    IncompleteLine(String),
    #[error("Can't read input: {0}")]
    ReadInput(std::io::Error),
    #[error("Can't open input file: {}", reason(.0))]
    OpenInput(std::io::Error),
    #[error("Couldn't open file.: {}", reason(.0))]
    OpenScript(std::io::Error),
    #[error("poll: {0}")]
    Poll(#[from] sys::Errno),
}

/// The entry point.
#[must_use]
pub fn cmapctl(args: Vec<OsString>) -> i32 {
    match parse(&args) {
        Ok(Some(options)) => run(&options).unwrap_or_else(|problem| {
            sys::errln!("{problem}");
            EXIT_FAILURE
        }),
        Ok(None) => {
            sys::out!("{}", help::USAGE);
            EXIT_OK
        }
        Err(problem) => {
            sys::errln!("{problem}");
            EXIT_FAILURE
        }
    }
}

fn parse(args: &[OsString]) -> Result<Option<Options>, CmapError> {
    let parsed = arguments::parse(PROGRAM, args, "m:hqgsdDtTbp:C:", &[])?;
    let mut options = Options {
        action: Action::Print,
        map: Map::Configuration,
        binary: false,
        quiet: false,
        words: parsed.words,
    };
    for (letter, value) in parsed.options {
        match letter {
            'h' => return Ok(None),
            'b' => options.binary = true,
            'q' => options.quiet = true,
            'g' => options.action = Action::Get,
            's' => options.action = Action::Set,
            'd' => options.action = Action::Delete,
            'D' => options.action = Action::DeletePrefix,
            'p' => options.action = Action::Load(value),
            't' => options.action = Action::Track { prefix: false },
            'T' => options.action = Action::Track { prefix: true },
            'm' => {
                options.map = match value.as_str() {
                    "icmap" | "default" => Map::Configuration,
                    "stats" => Map::Statistics,
                    _ => return Err(CmapError::InvalidMap),
                }
            }
            _ => {
                if !["knet", "totem", "ipc", "schedmiss", "all"].contains(&value.as_str()) {
                    return Err(CmapError::InvalidStatistics);
                }
                options.map = Map::Statistics;
                options.action = Action::Clear(value);
            }
        }
    }
    let needs_key = !matches!(options.action, Action::Print | Action::Load(_) | Action::Clear(_));
    if options.words.is_empty() && needs_key {
        return Err(CmapError::MissingKey);
    }
    Ok(Some(options))
}

fn run(options: &Options) -> Result<i32, CmapError> {
    let mut cmap = Cmap::open_map(options.map).map_err(|error| CmapError::Open(error.into()))?;
    match &options.action {
        Action::Print => return print_prefixes(&mut cmap, options),
        Action::Get => {
            for key in &options.words {
                let value = cmap.find(key).map_err(|error| CmapError::Get(key.clone(), error.into()))?;
                let value = value.ok_or_else(|| CmapError::Get(key.clone(), Failed(Status::NOT_EXIST)))?;
                print_line(&line(key, &value, options));
            }
        }
        Action::Set => {
            let [key, kind, value, ..] = options.words.as_slice() else {
                return Err(CmapError::MissingValue);
            };
            set(&mut cmap, key, kind, value)?;
        }
        Action::Delete => {
            for key in &options.words {
                cmap.delete(key).map_err(|error| CmapError::Delete(key.clone(), error.into()))?;
            }
        }
        Action::DeletePrefix => {
            for prefix in &options.words {
                delete_prefix(&mut cmap, prefix)?;
            }
        }
        Action::Load(file) => load(&mut cmap, file)?,
        Action::Track { prefix } => return track_changes(&mut cmap, options, *prefix),
        Action::Clear(what) => {
            // Upstream ignores errors here too.
            let _ = cmap.set(&format!("stats.clear.{what}"), &Value::U32(1));
        }
    }
    Ok(EXIT_OK)
}

fn print_line(text: &[u8]) {
    let mut out = std::io::stdout();
    let _ = out.write_all(text).and_then(|()| out.write_all(b"\n"));
}

fn print_prefixes(cmap: &mut Cmap, options: &Options) -> Result<i32, CmapError> {
    let all = [String::new()];
    let prefixes = if options.words.is_empty() { &all[..] } else { &options.words };
    let mut empty = 0;
    for prefix in prefixes {
        let keys = cmap.keys(prefix).map_err(|error| CmapError::Iterate(error.into()))?;
        if keys.is_empty() {
            empty += 1;
        }
        for key in keys {
            match cmap.find(&key) {
                Ok(Some(value)) => print_line(&line(&key, &value, options)),
                // The key has been deleted in the meantime.
                Ok(None) => {}
                Err(error) => sys::errln!("Can't get value of {key}. Error {}", code(&error).name()),
            }
        }
    }
    Ok(if empty >= prefixes.len() { EXIT_FAILURE } else { EXIT_OK })
}

/// A key and its value as upstream prints them.
fn line(key: &str, value: &Value, options: &Options) -> Vec<u8> {
    let (kind, text) = match value {
        Value::I8(v) => ("i8", v.to_string()),
        Value::U8(v) => ("u8", v.to_string()),
        Value::I16(v) => ("i16", v.to_string()),
        Value::U16(v) => ("u16", v.to_string()),
        Value::I32(v) => ("i32", v.to_string()),
        Value::U32(v) => ("u32", v.to_string()),
        Value::I64(v) => ("i64", v.to_string()),
        Value::U64(v) => ("u64", v.to_string()),
        Value::Float(v) => ("flt", format!("{v:.6}")),
        Value::Double(v) => ("dbl", format!("{v:.6}")),
        Value::String(v) => ("str", v.clone()),
        Value::Binary(bytes) => {
            let mut text = if options.quiet { b"bin)".to_vec() } else { format!("{key} (bin)").into_bytes() };
            if options.binary {
                text.extend(b" = ");
                if bytes.is_empty() {
                    text.extend(b"*empty*");
                }
                text.extend(printable(bytes, true));
            }
            return text;
        }
    };
    if options.quiet { text.into_bytes() } else { format!("{key} ({kind}) = {text}").into_bytes() }
}

fn set(cmap: &mut Cmap, key: &str, kind: &str, text: &str) -> Result<(), CmapError> {
    let value = parse_value(kind, text)?;
    cmap.set(key, &value).map_err(|error| CmapError::Set(key.into(), error.into()))
}

fn parse_value(kind: &str, text: &str) -> Result<Value, CmapError> {
    let invalid = || CmapError::InvalidValue { text: text.into(), kind: kind.into() };
    let range = || CmapError::OutOfRange { text: text.into(), kind: kind.into() };
    let signed = || text.parse::<i64>().map_err(|_| invalid());
    let unsigned = || text.parse::<u64>().map_err(|_| invalid());
    Ok(match kind {
        "i8" => Value::I8(signed()?.try_into().map_err(|_| range())?),
        "i16" => Value::I16(signed()?.try_into().map_err(|_| range())?),
        "i32" => Value::I32(signed()?.try_into().map_err(|_| range())?),
        "i64" => Value::I64(signed()?),
        "u8" => Value::U8(unsigned()?.try_into().map_err(|_| range())?),
        "u16" => Value::U16(unsigned()?.try_into().map_err(|_| range())?),
        "u32" => Value::U32(unsigned()?.try_into().map_err(|_| range())?),
        "u64" => Value::U64(unsigned()?),
        "flt" => Value::Float(text.parse().map_err(|_| invalid())?),
        "dbl" => Value::Double(text.parse().map_err(|_| invalid())?),
        "str" => Value::String(text.to_owned()),
        "bin" => Value::Binary(read_bytes(text)?),
        _ => return Err(CmapError::UnknownType(kind.into())),
    })
}

fn read_bytes(file: &str) -> Result<Vec<u8>, CmapError> {
    if file == "-" {
        let mut bytes = Vec::new();
        std::io::stdin().read_to_end(&mut bytes).map_err(CmapError::ReadInput)?;
        return Ok(bytes);
    }
    std::fs::read(file).map_err(CmapError::OpenInput)
}

fn delete_prefix(cmap: &mut Cmap, prefix: &str) -> Result<(), CmapError> {
    for key in cmap.keys(prefix).map_err(|error| CmapError::Iterate(error.into()))? {
        if let Err(error) = cmap.delete(&key) {
            sys::errln!("Can't delete key {key}. Error {}", code(&error).name());
        }
    }
    Ok(())
}

/// Lines `key type value`, `^key` (delete) and `^^prefix` (delete all under it).
fn load(cmap: &mut Cmap, file: &str) -> Result<(), CmapError> {
    let text = std::fs::read_to_string(file).map_err(CmapError::OpenScript)?;
    for line in text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let mut words = line.split_whitespace();
        let Some(key) = words.next() else { continue };
        if let Some(prefix) = key.strip_prefix("^^") {
            delete_prefix(cmap, prefix)?;
        } else if let Some(key) = key.strip_prefix('^') {
            if let Err(error) = cmap.delete(key) {
                sys::errln!("Can't delete key {key}. Error {}", code(&error).name());
            }
        } else {
            let (Some(kind), Some(value)) = (words.next(), words.next()) else {
                return Err(CmapError::IncompleteLine(key.into()));
            };
            set(cmap, key, kind, value)?;
        }
    }
    Ok(())
}

fn track_changes(cmap: &mut Cmap, options: &Options, prefix: bool) -> Result<i32, CmapError> {
    let kinds = track::ADD | track::DELETE | track::MODIFY | if prefix { track::PREFIX } else { 0 };
    for key in &options.words {
        cmap.track(key, kinds, 0).map_err(|error| CmapError::Track(error.into()))?;
    }
    sys::outln!("Type \"q\" to finish");
    let poller = Poller::new()?;
    let stdin = std::io::stdin();
    poller.add(cmap.fd(), 0, Interest::READ)?;
    // Files cannot be polled: they are always ready.
    let always_ready = poller.add(stdin.as_fd(), 1, Interest::READ).is_err();
    let mut ready = Vec::new();
    loop {
        while let Some(event) = cmap.poll_event().map_err(|error| CmapError::Dispatch(error.into()))? {
            print_event(&event, options);
        }
        if sys::console::is_closed() {
            return Ok(EXIT_OK);
        }
        if !always_ready {
            poller.wait(&mut ready, None)?;
        }
        if always_ready || ready.iter().any(|event| event.token == 1) {
            let mut line = String::new();
            let count = stdin.read_line(&mut line).unwrap_or(0);
            if count == 0 || line.starts_with('q') {
                return Ok(EXIT_OK);
            }
        }
    }
}

fn print_event(event: &CmapEvent, options: &Options) {
    let (label, value) = match event.event {
        track::ADD => ("create> ", &event.new),
        track::DELETE => ("delete> ", &event.old),
        track::MODIFY => ("modify> ", &event.new),
        _ => ("unknown change> ", &None),
    };
    let mut text = label.as_bytes().to_vec();
    if let Some(value) = value {
        text.extend(line(&event.key, value, options));
    }
    print_line(&text);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(args: &[&str]) -> Result<Option<Options>, CmapError> {
        parse(&args.iter().map(OsString::from).collect::<Vec<_>>())
    }

    #[test]
    fn values_print_like_upstream() {
        let plain = options(&["-b"]).expect("valid").expect("an action");
        let quiet = options(&["-q", "-g", "x"]).expect("valid").expect("an action");
        assert_eq!(line("a.b", &Value::U8(5), &plain), b"a.b (u8) = 5");
        assert_eq!(line("a.b", &Value::Double(0.5), &plain), b"a.b (dbl) = 0.500000");
        assert_eq!(line("a.b", &Value::String("x y".into()), &quiet), b"x y");
        assert_eq!(line("a.b", &Value::Binary(vec![b'a', 0]), &plain), b"a.b (bin) = a\\x00");
    }

    #[test]
    fn values_out_of_range_are_refused() {
        let parse_value = |kind, text| parse_value(kind, text).map_err(|error| error.to_string());
        assert_eq!(parse_value("u8", "256"), Err("256 is not valid u8 integer".to_owned()));
        assert_eq!(parse_value("i8", "-128"), Ok(Value::I8(-128)));
        assert_eq!(parse_value("u32", "x"), Err("x is not valid u32 type value".to_owned()));
        assert_eq!(parse_value("u7", "1"), Err("Unknown type u7".to_owned()));
    }

    #[test]
    fn keys_are_required() {
        assert!(options(&["-g"]).is_err());
        assert!(options(&["-C", "everything"]).is_err());
        assert!(options(&[]).expect("valid").is_some());
    }
}
