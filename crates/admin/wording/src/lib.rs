//! The words for all that can be wrong with a cluster, in English and Spanish.
//!
//! `health` and `snapshot` find values, and every display and message gets their words here. No decision depends on a text.

mod absence;
mod advice;
pub mod alert;
pub mod block;
mod hazard;
pub mod incident;
mod observation;
pub mod problem;
mod services;
mod summary;

pub use absence::{Absence, Doubt};
pub use advice::Advice;
use base::Text;
pub use hazard::Hazard;
pub use incident::Account;
pub use observation::Observation;
pub use services::Services;
pub use summary::Summary;

/// The most services, causes or locations that a sentence names.
const NAMED_MAX: usize = 3;

/// A value that has one sentence.
pub trait Describe {
    fn describe(&self) -> Text;
}
