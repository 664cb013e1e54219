//! TLS, connections, and reading requests.

pub mod answer;
pub mod certificate;
pub mod connections;
pub mod identity;
mod redirect;
pub mod request;
pub mod routes;
