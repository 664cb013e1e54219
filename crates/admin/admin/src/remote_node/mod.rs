//! Remote and guest nodes.

#[allow(dead_code)]
pub(crate) mod host;
