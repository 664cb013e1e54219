//! `pcs stonith update-scsi-devices`.

use admin::scsi::{self, DiskChange, Disks};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, joined};

pub const COMMANDS: &[Command] = &[Command {
    path: "stonith update-scsi-devices",
    synopsis: "<stonith id> (set <device path>...) | (add <device path>... delete|remove <device path>...)",
    about: "Update the disks of a fence_scsi or fence_mpath device without restarting any resources. All \
        nodes are unfenced on new disks first.",
    options: &["--skip-offline"],
    run: update,
}];

fn parse(words: &[String]) -> Result<DiskChange, Failure> {
    let (first, found) = groups(words, &["set", "add", "delete", "remove"]);
    let has = |keyword: &str| found.iter().any(|(known, _)| *known == keyword);
    let is_twice = |keyword: &str| found.iter().filter(|(known, _)| *known == keyword).count() > 1;
    let set = |keyword: &str| joined(&found, keyword).into_iter().map(str::to_string).collect();
    if !first.is_empty() || found.is_empty() {
        return Err(Failure::USAGE);
    }
    if let Some(twice) = ["set", "add", "delete", "remove"].into_iter().find(|word| is_twice(word)) {
        return Err(Failure::usage(format!("'{twice}' cannot be used more than once")));
    }
    if found.iter().any(|(_, devices)| devices.is_empty()) || has("set") && found.len() > 1 {
        let hint = "Name the devices after 'set', or after 'add', 'delete' or 'remove'";
        return Err(Failure::Usage { message: None, hint: Some(hint.into()) });
    }
    if has("set") {
        return Ok(DiskChange::Set(set("set")));
    }
    let (delete, remove): (Disks, Disks) = (set("delete"), set("remove"));
    Ok(DiskChange::Edit { add: set("add"), remove: &delete | &remove })
}

fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [id, rest @ ..] = words else { return Err(Failure::USAGE) };
    Ok(scsi::update_devices(&mut context.env(), id, &parse(rest)?)?)
}

#[cfg(test)]
mod tests {
    use admin::report::strings;

    use super::*;

    #[test]
    fn arguments_are_parsed() {
        let parse = |line: &str| parse(&strings(line.split_whitespace()));
        let remove = ["/dev/a".into(), "/dev/b".into()].into();
        assert_eq!(parse("remove /dev/a delete /dev/b"), Ok(DiskChange::Edit { add: Disks::new(), remove }));
        for line in
            ["", "/dev/a", "set", "add /dev/a remove", "set /dev/a add /dev/b", "add /dev/a add /dev/b"]
        {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
