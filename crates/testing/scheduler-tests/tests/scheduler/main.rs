//! The scheduler on Pacemaker's regression suite, and on random, damaged and extreme inputs.

mod activity;
mod deliberate_bugs;
mod extremes;
mod oracle;
mod robust;
