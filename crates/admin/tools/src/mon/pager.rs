//! Scrolls, filters and sorts a display that is longer than the screen.

use crossterm::event::KeyCode;

/// Words that mark a line as a problem.
const TROUBLE: &[&str] =
    &["FAILED", "Stopped", "blocked", "UNCLEAN", "OFFLINE", "offline", "standby", "maintenance", "pending"];

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Order {
    /// In configuration order.
    #[default]
    Given,
    Name,
    /// Problems first.
    Trouble,
}

#[derive(Debug, Default)]
pub(super) struct Pager {
    /// The first line that is shown.
    top: usize,
    filter: String,
    is_typing: bool,
    order: Order,
}

/// A line together with the more deeply indented lines that follow it.
type Block<'a> = Vec<&'a str>;

fn depth(line: &str) -> usize {
    line.len() - line.trim_start().len()
}

/// Splits the lines below a title into blocks.
fn blocks<'a>(lines: &[&'a str]) -> Vec<Block<'a>> {
    let mut found: Vec<Block<'a>> = Vec::new();
    for line in lines {
        match found.last_mut() {
            Some(block) if block.first().is_some_and(|first| depth(line) > depth(first)) => block.push(line),
            _ => found.push(vec![line]),
        }
    }
    found
}

impl Pager {
    /// Handles a key, and returns false if the pager does not use it. `rows` is the height of the screen.
    pub fn key(&mut self, code: KeyCode, rows: usize) -> bool {
        let page = rows.saturating_sub(2).max(1);
        if self.is_typing {
            match code {
                KeyCode::Char(letter) => self.filter.push(letter),
                KeyCode::Backspace => drop(self.filter.pop()),
                KeyCode::Esc => (self.filter, self.is_typing) = (String::new(), false),
                KeyCode::Enter => self.is_typing = false,
                _ => return false,
            }
            self.top = 0;
            return true;
        }
        match code {
            KeyCode::Up => self.top = self.top.saturating_sub(1),
            KeyCode::Down => self.top += 1,
            KeyCode::PageUp => self.top = self.top.saturating_sub(page),
            KeyCode::PageDown | KeyCode::Char(' ') => self.top += page,
            KeyCode::Home => self.top = 0,
            KeyCode::End => self.top = usize::MAX,
            KeyCode::Char('/') => self.is_typing = true,
            KeyCode::Esc if !self.filter.is_empty() => self.filter.clear(),
            KeyCode::Char('s') => {
                self.order = match self.order {
                    Order::Given => Order::Name,
                    Order::Name => Order::Trouble,
                    Order::Trouble => Order::Given,
                };
            }
            _ => return false,
        }
        true
    }

    /// The lines of the screen. The last one is the status line.
    pub fn page(&mut self, text: &str, rows: usize, columns: usize) -> Vec<String> {
        let lines: Vec<&str> = text.lines().collect();
        let mut all = Vec::new();
        for part in lines.split_inclusive(|line| line.is_empty()) {
            // A part without a title, such as the summary, is not sorted.
            let is_list = part.first().is_some_and(|first| depth(first) == 0 && first.ends_with(':'));
            let (title, rest) = part.split_at(usize::from(is_list));
            let mut blocks = blocks(rest.strip_suffix(&[""]).unwrap_or(rest));
            if is_list {
                match self.order {
                    Order::Given => {}
                    Order::Name => blocks.sort_by_key(|block| block.first().map(|line| line.to_lowercase())),
                    Order::Trouble => blocks.sort_by_key(|block| !block.iter().any(|line| is_trouble(line))),
                }
            }
            blocks.retain(|block| block.iter().any(|line| self.fits(line)));
            // Show a list that is empty, but hide one that the filter has emptied.
            if !blocks.is_empty() || !title.is_empty() && self.filter.is_empty() {
                all.extend(title.iter().copied().chain(blocks.into_iter().flatten()).chain([""]));
            }
        }
        let wrapped: Vec<String> = all.iter().flat_map(|line| wrap(line, columns)).collect();
        let (count, room) = (wrapped.len(), rows.saturating_sub(1).max(1));
        self.top = self.top.min(count.saturating_sub(room));
        let mut page: Vec<String> = wrapped.into_iter().skip(self.top).take(room).collect();
        if count > room || !self.filter.is_empty() || self.is_typing || self.order != Order::Given {
            page.resize(room, String::new());
            page.push(self.footer(count, room));
        }
        page
    }

    fn fits(&self, line: &str) -> bool {
        self.filter.is_empty() || line.to_lowercase().contains(&self.filter.to_lowercase())
    }

    fn footer(&self, count: usize, room: usize) -> String {
        if self.is_typing {
            return format!("/{}_   (Enter: keep, Esc: show all)", self.filter);
        }
        let mut parts = vec![format!("lines {}-{} of {count}", self.top + 1, (self.top + room).min(count))];
        if !self.filter.is_empty() {
            parts.push(format!("filter: \"{}\"", self.filter));
        }
        match self.order {
            Order::Given => {}
            Order::Name => parts.push("by name".into()),
            Order::Trouble => parts.push("problems first".into()),
        }
        parts.push("?: keys".into());
        parts.join(" · ")
    }
}

fn is_trouble(line: &str) -> bool {
    TROUBLE.iter().any(|word| line.contains(word))
}

/// Splits a line into terminal rows.
fn wrap(line: &str, columns: usize) -> Vec<String> {
    let letters: Vec<char> = line.replace('\t', " ").chars().collect();
    if letters.is_empty() {
        return vec![String::new()];
    }
    letters.chunks(columns.max(1)).map(|row| row.iter().collect()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "Cluster Summary:\n  * Stack: corosync\n\nFull List of Resources:\n  * web\t(x):\t Started n1\n  \
        * Resource Group: all:\n    * b\t(x):\t Started n1\n    * a\t(x):\t Stopped\n  * db\t(x):\t Started n2\n\n";

    fn typed(keys: &str) -> Vec<String> {
        let mut pager = Pager::default();
        for letter in keys.chars() {
            assert!(pager.key(KeyCode::Char(letter), 40), "{letter}");
        }
        pager.page(TEXT, 40, 80).into_iter().filter(|line| !line.is_empty()).collect()
    }

    #[test]
    fn search_results_keep_their_heading() {
        let found = typed("/STOPPED");
        assert_eq!(
            found[..4],
            [
                "Full List of Resources:",
                "  * Resource Group: all:",
                "    * b (x):  Started n1",
                "    * a (x):  Stopped"
            ]
        );
        assert!(found[4].starts_with("/STOPPED_") && found.len() == 5, "{found:?}");
        assert_eq!(typed("").len(), 8, "all of it, and no last line");
    }

    #[test]
    fn lists_are_sorted_and_groups_stay_whole() {
        let order = |keys: &str| -> Vec<String> {
            let tops = typed(keys).into_iter().skip(3).filter(|line| line.starts_with("  * "));
            tops.map(|line| line.chars().skip(4).take(2).collect()).collect()
        };
        assert_eq!(order(""), ["we", "Re", "db"]);
        assert_eq!(order("s"), ["db", "Re", "we"]);
        assert_eq!(order("ss"), ["Re", "we", "db"]);
        assert_eq!(order("sss"), ["we", "Re", "db"]);
    }

    #[test]
    fn a_list_that_is_empty_is_shown_as_such() {
        let text = "Node List:\n  * Online: [ nodo1 ]\n\nMigration Summary:\n";
        let shown = |pager: &mut Pager| pager.page(text, 24, 80).join("|");
        let mut pager = Pager::default();
        assert_eq!(shown(&mut pager), "Node List:|  * Online: [ nodo1 ]||Migration Summary:|");
        for letter in "/nodo".chars() {
            assert!(pager.key(KeyCode::Char(letter), 24));
        }
        assert!(!shown(&mut pager).contains("Migration"), "nothing there fits");
    }

    #[test]
    fn a_small_screen_is_scrolled_to_the_end_and_no_further() {
        let mut pager = Pager::default();
        assert_eq!(pager.page(TEXT, 4, 80).last().unwrap(), "lines 1-3 of 10 · ?: keys");
        for _ in 0..9 {
            pager.key(KeyCode::PageDown, 4);
            assert_eq!(pager.page(TEXT, 4, 80).len(), 4);
        }
        let last = pager.page(TEXT, 4, 80);
        assert!(last[1].contains("db") && last[3] == "lines 8-10 of 10 · ?: keys", "{last:?}");
        pager.key(KeyCode::End, 4);
        assert_eq!(pager.page(TEXT, 4, 80), last);
        pager.key(KeyCode::Home, 4);
        assert!(pager.page(TEXT, 4, 80)[0].starts_with("Cluster Summary"));
        // A long line wraps over several rows.
        assert_eq!(wrap("123456789", 4), ["1234", "5678", "9"]);
        assert!(!pager.key(KeyCode::Char('q'), 4));
    }
}
