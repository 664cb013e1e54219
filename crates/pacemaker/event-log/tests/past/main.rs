//! What the event log says about the past.

mod history;
mod import;
