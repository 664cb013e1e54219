//! Support for upstream's pcs-web-ui.

pub mod assets;
pub mod proxy;
pub mod setup;
