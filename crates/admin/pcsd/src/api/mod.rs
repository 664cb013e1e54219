//! `/api/v1/` and `/api/v2/`: the pcs library over HTTPS.

pub mod local_calls;
pub mod routes;
pub mod tasks;
