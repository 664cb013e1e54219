//! Answers one API call for pcsd: the call on standard input, its reports and its result on standard output.

use std::io::Read;

use admin::live::LiveStore;
use admin::store::{FileStore, Store, StoreError};
use admin::{Env, Paths, Report, Reporter};
use pacemaker_client::Place;
use serde_json::{Value, json};

/// The argument that selects this mode.
pub const WORD: &str = "--library-call";
const MAX_CALL_BYTES: u64 = 16 << 20;

struct Lines;

impl Reporter for Lines {
    fn report(&mut self, report: Report) {
        sys::outln!("{}", json!({ "report": report }));
    }
}

fn run(call: api::Call) -> Result<Value, admin::Error> {
    let mut store: Box<dyn Store> =
        match Place::chosen(None).map_err(|error| StoreError::Unreadable(error.to_string()))? {
            Place::Live => Box::new(LiveStore::default()),
            place => Box::new(FileStore::new(place)),
        };
    api::call(&mut Env::new(&Paths::default(), &mut *store, &mut Lines), call)
}

pub fn serve() -> i32 {
    let input = std::io::BufReader::new(std::io::stdin().take(MAX_CALL_BYTES));
    let end = match serde_json::from_reader(input).map(run) {
        Ok(Ok(result)) => json!({"end": "SUCCESS", "result": result}),
        Ok(Err(error)) => {
            error.into_reports().into_iter().for_each(|report| Lines.report(report));
            json!({"end": "FAIL", "result": null})
        }
        Err(error) => {
            sys::errln!("pcs {WORD}: {error}");
            return 1;
        }
    };
    sys::outln!("{end}");
    0
}
