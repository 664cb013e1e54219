//! `/healthz` and `/metrics`.

pub mod health;
pub mod metrics;
pub mod node_health;
pub mod token;
