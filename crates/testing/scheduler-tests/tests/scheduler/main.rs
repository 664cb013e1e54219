//! The scheduler on Pacemaker's regression suite, and on random, damaged and extreme inputs.

mod activity;
mod extremes;
mod random;
mod robust;
mod suite;
