//! Commands for fence devices refuse other resources. Commands for resources accept fence devices, as in pcs 0.11.

use admin::Code;
use cib_model::find;
use cib_model::resource::Resource;

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// Warns that fence devices among the ids are deprecated here; `instead` is the command for them.
pub(super) fn meant_for_resources(context: &mut Context<'_>, ids: &[String], instead: &str) -> Outcome {
    if names_other_kind(context, ids, true)? {
        let hint =
            if instead.is_empty() { String::new() } else { format!(" Please use '{instead}' instead.") };
        context
            .deprecated(format!("Ability of this command to accept stonith resources is deprecated.{hint}"));
        // Automation for pcs 0.11 disables or deletes its only fence device without --force. It gets a warning.
        context.options.forced.push(Code::NoStonithMeansWouldBeLeft);
    }
    Ok(())
}

/// Refuses ids of resources that are not fence devices; `instead` is the command for them.
pub(super) fn devices_only(context: &mut Context<'_>, ids: &[String], instead: &str) -> Outcome {
    if !names_other_kind(context, ids, false)? {
        return Ok(());
    }
    if !instead.is_empty() && context.is_v011() {
        context.deprecated(format!("Use '{instead}': this command does not apply to resources"));
        return Ok(());
    }
    let hint = if instead.is_empty() { String::new() } else { format!(" Please use '{instead}' instead.") };
    Err(Failure::Error(format!("This command does not accept resources.{hint}")))
}

/// Whether an id is that of a fence device or, without `devices`, of another resource. A tag only gives a warning, because
/// no other command would accept one that has both kinds.
fn names_other_kind(context: &mut Context<'_>, ids: &[String], devices: bool) -> Result<bool, Failure> {
    let doc = context.load()?;
    let is_other = |id: &&String| {
        let meant = Resource::find_or_tagged(&doc, id).unwrap_or_default();
        meant.into_iter().any(|resource| resource.is_fence_device() == devices)
    };
    let (direct, tags): (Vec<&String>, Vec<&String>) =
        ids.iter().filter(is_other).partition(|id| find::resource(&doc, id).is_some());
    if direct.is_empty() && !tags.is_empty() {
        let what = if devices { "stonith resources" } else { "resources" };
        context.warn(format!("The tag also contains {what}, which this command changes as well"));
    }
    Ok(!direct.is_empty())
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
        assert_eq!(said("stonith meta A a=b"), instead("resources. Please use 'pcs resource meta"));
    }

    /// pcs 0.11.5 accepts all of these.
    #[test]
    fn commands_for_resources_accept_a_fence_device() {
        let doc = cib(&format!("{}<primitive id='F' class='stonith' type='fence_x'/>", dummy("A")));
        for line in [
            "resource update F op monitor interval=3600 --force",
            "resource op add F monitor interval=10",
            "resource meta F priority=1",
            "resource disable F",
            "resource unmanage F",
            "resource utilization F cpu=1",
            "resource ban F nodo1.example.com",
            "resource group add G F",
            "resource clone F --force",
            "resource create H stonith:fence_x --force",
            "resource delete F",
        ] {
            let (after, messages) = run(&doc, line).unwrap_or_else(|error| panic!("{line}: {error:?}"));
            assert_ne!(after.to_text(), doc.to_text(), "{line}");
            assert!(
                messages.iter().any(|message| matches!(message, crate::report::Message::Deprecation(_))),
                "{line}"
            );
        }
        assert!(run(&doc, "resource clone F").is_err());
    }
}
