//! Helpers of unit tests: commands on a CIB in memory.

use admin::Paths;
use admin::store::{MemoryStore, Store};
use xml::Document;

use crate::context::Context;
use crate::options;
use crate::report::{Failure, Kept, Message, Outcome};

/// A CIB of two nodes with these resources.
pub(crate) fn cib(resources: &str) -> Document {
    let text = format!(
        "<cib validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'><configuration>\
         <crm_config><cluster_property_set id='cib-bootstrap-options'/></crm_config>\
         <nodes><node id='1' uname='nodo1.example.com'/><node id='2' uname='nodo2.example.com'/></nodes>\
         <resources>{resources}</resources><constraints/></configuration><status/></cib>"
    );
    Document::parse(&text).unwrap()
}

/// A Dummy primitive without options.
pub(crate) fn dummy(id: &str) -> String {
    format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>")
}

/// Runs one command line on a CIB: the CIB afterwards and the messages.
pub(crate) fn run(doc: &Document, line: &str) -> Result<(Document, Vec<Message>), Failure> {
    let mut store = Shared(doc.clone());
    let (outcome, said) = run_on(&mut store, Paths::default(), line);
    outcome.map(|()| (store.0, said))
}

/// The same on any store. Returns the outcome and the messages.
pub(crate) fn run_on(store: &mut dyn Store, paths: Paths, line: &str) -> (Outcome, Vec<Message>) {
    let words: Vec<String> = line.split_whitespace().map(str::to_string).collect();
    let mut sink = Kept::default();
    let outcome = options::split(&words, &mut sink)
        .map_err(|error| Failure::Error(error.to_string()))
        .and_then(|(options, words)| {
            let mut context =
                Context { options, paths, store: Box::new(store), sink: &mut sink, command: "" };
            crate::router::run(&mut context, &words)
        });
    (outcome, sink.0)
}

/// The texts of a failure's reports; for other failures, their debug form.
pub(crate) fn failure_text(failure: &Failure) -> String {
    match failure {
        Failure::Issues(reports) => reports.iter().map(|report| format!("{report}\n")).collect(),
        other => format!("{other:?}"),
    }
}

struct Shared(Document);

impl Store for Shared {
    fn load(&mut self) -> Result<Document, admin::store::StoreError> {
        MemoryStore(self.0.clone()).load()
    }

    fn save(&mut self, _before: &Document, after: &Document) -> Result<(), admin::store::StoreError> {
        self.0 = after.clone();
        Ok(())
    }

    fn place(&self) -> pacemaker_client::Place {
        pacemaker_client::Place::File("(memory)".into())
    }
}
