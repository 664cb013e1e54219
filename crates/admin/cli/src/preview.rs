//! `--dry-run` for the commands that have no plan of their own.

use admin::{Env, Error, dry_run};

/// Runs an operation on a simulated cluster, and prints what would happen to the resources.
pub(crate) fn print(
    env: &mut Env<'_>,
    operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<(), Error> {
    // The reports describe steps that do not take place.
    let forecast = dry_run::predict(&mut env.reporting_to(&mut Vec::new()), operation);
    forecast.outcome?;

    sys::outln!("What would happen:");
    match forecast.outlook {
        Ok(outlook) => {
            for line in outlook.lines() {
                sys::outln!("  {line}");
            }
        }
        Err(why) => sys::outln!("  The effect on resources cannot be predicted: {why}."),
    }
    sys::outln!("Nothing was changed.");
    Ok(())
}
