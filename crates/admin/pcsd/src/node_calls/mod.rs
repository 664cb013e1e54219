//! `/remote/` and `/run_pcs`: the calls that pcs and other nodes make to this node. [`crate::peers`] is the calling side.

pub mod add_ons;
pub mod calls;
pub mod handlers;
pub mod one_call;
pub mod run_pcs;
pub mod status;
