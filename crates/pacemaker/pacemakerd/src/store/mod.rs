//! The daemon's files: the CIB and the scheduler's inputs on disk, and the node's state below `/run`.

pub mod cluster_files;
pub mod pe_inputs;
pub mod saved_state;
pub mod saver;
mod start_params;
