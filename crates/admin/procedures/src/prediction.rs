//! Runs the steps of a procedure on a simulated cluster.

use admin::dry_run::Simulated;
use admin::resource::forecast;
use admin::{Env, Error, Force, Paths};
use pacemaker_client::Place;
use simulate::what_if::{self, Outlook, Scenario};
use xml::Document;

use crate::maintenance::View;

pub(crate) struct Prediction {
    /// How the steps would end.
    pub outcome: Result<(), Error>,
    /// What the cluster would have done by then, and would go on to do.
    pub outlook: Outlook,
    /// The state in which it would settle.
    pub after: View,
}

/// `place` is where the steps take the CIB to be.
pub(crate) fn predict(
    cib: Document,
    place: Place,
    force: Force,
    steps: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<Prediction, Error> {
    let failed = |error: what_if::Error| forecast::failed(&error);
    let mut trial = forecast::trial(cib).map_err(failed)?;

    let outcome = Simulated { trial: &mut trial, place }.run(&Paths::default(), force, steps);
    trial.settle(Default::default()).map_err(failed)?;

    let after = View::new(trial.cib().clone(), Default::default())?;
    let outlook = trial.finish(Scenario::default()).map_err(failed)?;
    Ok(Prediction { outcome, outlook, after })
}
