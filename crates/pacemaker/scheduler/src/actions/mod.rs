//! The "actions" stage: creates the actions that the transition requires.

pub(crate) mod cancel;
pub(crate) mod changes;
mod create;
mod fencing;
mod migrate;
mod notify;
mod primitive;
mod probes;
mod recurring;
mod remote;
