//! `pcs resource group` and `ungroup`.

use admin::resource::{self, Adjacent, GroupAdd};
use cib_model::resource::{Kind, Resource};

use super::{change_then_wait, deprecated_wait};
use crate::context::Context;
use crate::report::{Failure, Outcome};

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let Some((group, members)) = words.split_first().filter(|(_, members)| !members.is_empty()) else {
        return Err(Failure::USAGE);
    };
    let adjacent = match (context.options.value("--before"), context.options.value("--after")) {
        (Some(_), Some(_)) => return Err(Failure::usage("you cannot specify both --before and --after")),
        (Some(id), None) => Some(Adjacent::Before(id.into())),
        (None, after) => after.map(|id| Adjacent::After(id.into())),
    };
    let request = GroupAdd {
        group: group.clone(),
        members: members.to_vec(),
        adjacent,
        wait: deprecated_wait(context)?,
    };
    Ok(resource::group_add(&mut context.env(), &request)?)
}

/// Prints lines such as `G: A B`.
pub(super) fn list(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let doc = context.load()?;
    let line = |group: Resource<'_>| {
        format!("{}: {}", group.id(), Vec::from_iter(group.children().map(Resource::id)).join(" "))
    };
    context.lines(&Vec::from_iter(Resource::all(&doc).filter(|resource| resource.is(Kind::Group)).map(line)));
    Ok(())
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [group, members @ ..] = words else { return Err(Failure::USAGE) };
    change_then_wait(context, members, |env| resource::ungroup(env, group, members))
}

#[cfg(test)]
mod tests {
    use cib_model::find;

    use crate::report::Message;
    use crate::testing::{cib, dummy, failure_text, run};

    #[test]
    fn removing_a_referenced_group_is_reported() {
        let doc = cib(&format!("<group id='G'>{}</group>{}", dummy("A"), dummy("B")));
        for naming in ["tag create T G B", "constraint order G then B"] {
            let (doc, _) = run(&doc, naming).unwrap();
            for line in ["resource group add H A", "resource clone A --force"] {
                let said = failure_text(&run(&doc, line).unwrap_err());
                assert!(said.contains("would leave group 'G' empty"), "{naming}; {line}: {said}");
            }
        }
    }

    #[test]
    fn members_are_added_and_removed() {
        let doc = cib(&format!("{}{}{}", dummy("A"), dummy("B"), dummy("C")));
        let (doc, _) = run(&doc, "resource group add G A B").unwrap();
        let (doc, _) = run(&doc, "resource group add G C --before B").unwrap();
        let (_, messages) = run(&doc, "resource group list").unwrap();
        assert_eq!(messages, [Message::Output("G: A C B".into())]);
        let (doc, _) = run(&doc, "resource group remove G A C").unwrap();
        let (doc, _) = run(&doc, "resource group add H B").unwrap();
        assert!(find::resource(&doc, "G").is_none());
        assert!(run(&doc, "resource group add G nope").is_err());
        assert!(run(&doc, "resource group add A B").is_err());
        assert!(run(&doc, "resource group remove G").is_err());
        let (doc, _) = run(&doc, "resource clone H").unwrap();
        let (doc, _) = run(&doc, "resource ungroup H").unwrap();
        assert!(doc.to_text().contains("<clone id=\"H-clone\"><primitive id=\"B\""));
    }
}
