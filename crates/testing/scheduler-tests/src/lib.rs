//! Tests of the scheduler. The [`oracle`] judges a [`simulator`] on the cases of Pacemaker's regression [`suite`] and on
//! [`random`] clusters. [`generate`] makes large configurations for benchmarks.

pub mod generate;
pub mod oracle;
pub mod random;
pub mod simulator;
pub mod suite;
