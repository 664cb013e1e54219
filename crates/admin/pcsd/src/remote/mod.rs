//! `/remote/` and `/run_pcs`: the calls that pcs, other nodes and pcs-web-ui make.

pub mod add_ons;
pub mod calls;
pub mod handlers;
pub mod legacy;
pub mod one_call;
pub mod run_pcs;
pub mod status;
