//! Compares the scheduler with Pacemaker's: [`suite`] runs its regression suite, [`random`] generates clusters for both, and
//! [`generate`] makes large configurations for benchmarks.

pub mod generate;
pub mod meaning;
pub mod random;
pub mod suite;
