//! Commands for resources refuse fence devices, and the reverse.

use cib_model::find;
use cib_model::resource::Resource;

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// Refuses ids of fence devices; `instead` is the command for them.
pub(super) fn resources_only(context: &mut Context<'_>, ids: &[String], instead: &str) -> Outcome {
    refuse(context, ids, true, "stonith resources", instead)
}

/// Refuses ids of resources that are not fence devices.
pub(super) fn devices_only(context: &mut Context<'_>, ids: &[String], instead: &str) -> Outcome {
    refuse(context, ids, false, "resources", instead)
}

fn refuse(context: &mut Context<'_>, ids: &[String], devices: bool, what: &str, instead: &str) -> Outcome {
    let doc = context.load()?;
    let is_wrong = |id: &String| {
        let meant = Resource::find_or_tagged(&doc, id).unwrap_or_default();
        meant.into_iter().any(|resource| resource.is_fence_device() == devices)
    };
    if !ids.iter().any(is_wrong) {
        return Ok(());
    }
    // No other command would accept a tag that has both kinds.
    if ids.iter().filter(|id| is_wrong(id)).all(|id| find::resource(&doc, id).is_none()) {
        context.warn(format!("The tag also contains {what}, which this command changes as well"));
        return Ok(());
    }
    if !instead.is_empty() && context.is_v011() {
        context.deprecated(format!("Use '{instead}': this command does not apply to {what}"));
        return Ok(());
    }
    let hint = if instead.is_empty() { String::new() } else { format!(" Please use '{instead}' instead.") };
    Err(Failure::Error(format!("This command does not accept {what}.{hint}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{cib, dummy, failure_text, run};

    #[test]
    fn the_last_device_stays_unless_forced() {
        let device = |id: &str, kind: &str| format!("<primitive id='{id}' class='stonith' type='{kind}'/>");
        let doc = cib(&format!("{}{}", device("F", "fence_x"), device("K", "fence_kdump")));
        let (doc, _) = run(&doc, "tag create T F").unwrap();
        assert!(run(&doc, "stonith disable K").is_ok());
        for line in ["stonith disable F", "stonith disable T", "resource disable T", "stonith delete F"] {
            assert!(
                failure_text(&run(&doc, line).unwrap_err()).contains("no enabled means to fence"),
                "{line}"
            );
        }
        // A disabled device does not count as a spare, however its role is capitalised.
        let spare = cib(&format!("{}{}", device("F", "fence_x"), device("G", "fence_x")));
        assert!(run(&spare, "stonith delete F").is_ok());
        let (spare, _) = run(&spare, "stonith meta G target-role=stopped").unwrap();
        assert!(run(&spare, "stonith delete F").is_err());
        let (doc, _) = run(&doc, "stonith disable F --force").unwrap();
        assert!(run(&doc, "stonith delete F").is_ok());
    }

    #[test]
    fn a_tag_may_have_both_kinds() {
        let doc = cib(&format!("{}<primitive id='F' class='stonith' type='fence_x'/>", dummy("A")));
        let (doc, _) = run(&doc, "tag create T A F").unwrap();
        let (doc, _) = run(&doc, "resource unmanage T").unwrap();
        assert_eq!(doc.to_text().matches("name=\"is-managed\"").count(), 2);
    }

    #[test]
    fn each_command_has_its_kind() {
        let doc = cib(&format!("{}<primitive id='F' class='stonith' type='fence_x'/>", dummy("A")));
        let said = |line: &str| run(&doc, line).unwrap_err();
        let instead = |text: &str| Failure::Error(format!("This command does not accept {text}' instead."));
        assert_eq!(said("resource disable F"), instead("stonith resources. Please use 'pcs stonith disable"));
        assert_eq!(said("stonith meta A a=b"), instead("resources. Please use 'pcs resource meta"));
    }
}
