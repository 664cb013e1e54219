//! The options and questions of `crm cluster init` that concern SBD.

use admin::Paths;

use super::setup::{Sbd, check_devices, has_header};
use crate::Error;
use crate::flags::{FlagError, Parsed};
use crate::levels::cluster::dialogue::Dialogue;
use crate::output::warn;

/// The SBD that the options or the user's answers ask for. Disks that have been prepared are kept unless the user says otherwise.
pub(crate) fn requested(
    options: &Parsed,
    dialogue: &Dialogue,
    gets_qdevice: bool,
) -> Result<Option<Sbd>, Error> {
    let mut devices: Vec<String> = options.list("sbd-device").into_iter().map(str::to_string).collect();
    let configured = super::setup::settings(&Paths::default())?.disks;
    let mut keeps_configured = false;
    match (devices.is_empty(), options.has("enable-sbd")) {
        (false, true) => return Err(FlagError::Conflict("sbd-device", "enable-sbd").into()),
        (true, false) if dialogue.offer("Do you wish to use SBD") => {
            let question = format!("SBD is already configured to use {} - overwrite", configured.join(";"));
            keeps_configured = !configured.is_empty() && !dialogue.offer(&question);
            devices = if keeps_configured { configured } else { ask_for_devices(dialogue, &configured)? };
        }
        (true, false) if options.has("watchdog") => {
            return Err(FlagError::Requires("watchdog", "sbd-device or --enable-sbd").into());
        }
        (true, false) => {
            if !configured.is_empty() {
                let list = configured.join(";");
                warn(&format!(
                    "the SBD settings name {list}; to fence with it, run: crm cluster init sbd -s '{list}'"
                ));
            }
            return Ok(None);
        }
        _ => {}
    }
    check_devices(&devices)?;
    let mut kept = devices.clone();
    kept.retain(|device| {
        has_header(device)
            && (keeps_configured
                || !dialogue.offer(&format!("{device} already has an SBD header - overwrite")))
    });
    let request = Sbd::new(devices, &kept, options.value("watchdog")?, gets_qdevice)?;
    if !request.new_devices.is_empty() {
        dialogue.confirm(&format!(
            "All data on {} will be destroyed. Continue",
            request.new_devices.join(", ")
        ))?;
    }
    Ok(Some(request))
}

fn ask_for_devices(dialogue: &Dialogue, configured: &[String]) -> Result<Vec<String>, Error> {
    let default = if configured.is_empty() { "none".into() } else { configured.join(";") };
    dialogue.value("Path of the shared disks, separated by ';', or 'none'", &default, |answer| {
        let paths = answer.split(';').filter(|_| answer != "none");
        let devices: Vec<String> = paths.map(|path| path.trim().into()).collect();
        check_devices(&devices).map(|()| devices)
    })
}
