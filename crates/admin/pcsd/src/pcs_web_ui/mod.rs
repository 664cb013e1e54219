//! The files and calls of upstream's pcs-web-ui, a separate package. Relevo's own web UI is [`crate::web_pages`].

pub mod assets;
pub mod legacy;
pub mod proxy;
pub mod setup;
