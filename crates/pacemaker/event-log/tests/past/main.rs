//! What the event log says about the past.

#![allow(clippy::unwrap_used)]

mod history;
mod import;
