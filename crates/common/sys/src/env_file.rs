//! Files of `NAME=value` lines, such as those in `/etc/default`. They are read by systemd, by shells, and by daemons started
//! without either.

/// A file's assignments, in order. Comments and other lines are skipped.
pub fn assignments(text: &str) -> impl Iterator<Item = (String, String)> {
    text.lines().filter_map(assignment)
}

fn assignment(line: &str) -> Option<(String, String)> {
    let line = line.trim();
    let (name, value) = line.strip_prefix("export ").unwrap_or(line).split_once('=')?;
    let name = name.trim_start();
    let is_name = !name.is_empty() && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'_');
    let value = value.trim();
    let quoted = ['"', '\''].into_iter().find_map(|quote| {
        let (inside, _) = value.strip_prefix(quote)?.split_once(quote)?;
        Some(inside)
    });
    let plain = || value.split_once(" #").map_or(value, |(value, _)| value.trim_end());
    is_name.then(|| (name.to_string(), quoted.unwrap_or_else(plain).to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assignments_are_parsed_as_in_shells() {
        let file =
            "# A=0\nA=1\n  export B=\"two words\" # here\nC='x # y'\nD=a, b # c\nE=\nnot a line\n=x\nF G=1\n";
        let found: Vec<(String, String)> = assignments(file).collect();
        let found: Vec<(&str, &str)> =
            found.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        assert_eq!(found, [("A", "1"), ("B", "two words"), ("C", "x # y"), ("D", "a, b"), ("E", "")]);
    }
}
