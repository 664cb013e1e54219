//! The scheduler on Pacemaker's regression suite, and on random, damaged and extreme inputs.

mod activity;
mod chains;
mod extremes;
mod incidents;
mod random;
mod robust;
mod shuffle;
mod suite;
