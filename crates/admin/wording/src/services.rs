//! Lists of services.

use std::collections::BTreeMap;

use base::{Text, text};
use event_log::incident::Place;

use crate::{Describe, NAMED_MAX};

/// The ids of services, each with its group. If they are too many to list, the members of a group are counted under its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Services(Vec<(String, Option<String>)>);

impl Services {
    pub fn new<'a>(
        ids: impl IntoIterator<Item = &'a str>,
        place_of: impl Fn(&str) -> Option<&'a Place>,
    ) -> Services {
        Services(
            ids.into_iter().map(|id| (id.into(), place_of(id).and_then(|it| it.group.clone()))).collect(),
        )
    }
}

impl Describe for Services {
    fn describe(&self) -> Text {
        if self.0.len() <= NAMED_MAX {
            return Text::list(&Vec::from_iter(self.0.iter().map(|(id, _)| id)));
        }

        let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (id, group) in &self.0 {
            groups.entry(group.as_ref().unwrap_or(id)).or_default().push(id);
        }
        let mut names: Vec<Text> = Vec::new();
        for (group, members) in groups {
            let count = members.len();
            names.push(match members[..] {
                [id] => id.into(),
                _ => text!("{count} services of {group}", "{count} servicios de {group}"),
            });
        }

        Text {
            english: Text::list(&Vec::from_iter(names.iter().map(|it| &it.english))).english,
            spanish: Text::list(&Vec::from_iter(names.iter().map(|it| &it.spanish))).spanish,
        }
    }
}
