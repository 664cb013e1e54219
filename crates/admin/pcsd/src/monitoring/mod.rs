//! `/healthz` and `/metrics`.

pub mod health;
pub mod metrics;
pub mod token;
