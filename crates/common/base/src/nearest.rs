//! Suggestions for "did you mean" messages.

/// The candidate closest to `word`, if it is close enough to be a likely match: a typo, or a host name with or without its
/// domain.
pub fn nearest<'a>(word: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let limit = (word.chars().count() / 3).max(1);
    candidates
        .into_iter()
        .map(|c| {
            (if is_same_host(word, c) { 0 } else { distance(&word.to_lowercase(), &c.to_lowercase()) }, c)
        })
        .filter(|(d, _)| *d <= limit)
        .min_by_key(|(d, _)| *d)
        .map(|(_, c)| c)
}

/// `node1` and `node1.example.com`.
fn is_same_host(a: &str, b: &str) -> bool {
    let is_short_for = |short: &str, long: &str| {
        !short.contains('.') && long.split_once('.').is_some_and(|(host, _)| host.eq_ignore_ascii_case(short))
    };
    !a.is_empty() && (is_short_for(a, b) || is_short_for(b, a))
}

/// Edit distance between two words (insertions, deletions, substitutions and adjacent transpositions).
fn distance(a: &str, b: &str) -> usize {
    let (a, b): (Vec<char>, Vec<char>) = (a.chars().collect(), b.chars().collect());
    let width = b.len() + 1;
    let mut rows = vec![vec![0usize; width]; a.len() + 1];
    for (j, cell) in rows[0].iter_mut().enumerate() {
        *cell = j;
    }
    for i in 1..=a.len() {
        rows[i][0] = i;
        for j in 1..=b.len() {
            let cost = usize::from(a[i - 1] != b[j - 1]);
            let mut best = (rows[i - 1][j] + 1).min(rows[i][j - 1] + 1).min(rows[i - 1][j - 1] + cost);
            if i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] {
                best = best.min(rows[i - 2][j - 2] + 1);
            }
            rows[i][j] = best;
        }
    }
    rows[a.len()][b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nearest_finds_typing_errors_only() {
        let names = ["stonith-enabled", "no-quorum-policy", "maintenance-mode"];
        assert_eq!(nearest("stonith-enabeld", names), Some("stonith-enabled"));
        assert_eq!(nearest("no-quorum-polici", names), Some("no-quorum-policy"));
        assert_eq!(nearest("color", names), None);
    }

    #[test]
    fn short_host_names_match() {
        let names = ["node1.example.com", "node2.example.com"];
        assert_eq!(nearest("node2", names), Some("node2.example.com"));
        assert_eq!(nearest("node2.example.com", ["node1", "node2"]), Some("node2"));
        assert_eq!(nearest("node3", names), None);
    }
}
