//! Checks the manual: its links, its table of contents, that the book stands alone, and the Prometheus rules that it offers.

#![allow(clippy::unwrap_used, reason = "a test says what it expects by panicking")]

use std::path::{Path, PathBuf};
use std::process::Command;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

fn markdown_in(directory: &Path, is_recursive: bool) -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for path in std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() && is_recursive {
            pages.extend(markdown_in(&path, true));
        } else if path.extension().is_some_and(|extension| extension == "md") {
            pages.push(path);
        }
    }
    pages
}

/// The targets of a page's links and images, and the anchors of its headings.
fn links_and_anchors(page: &Path) -> (Vec<String>, Vec<String>) {
    parse(&std::fs::read_to_string(page).unwrap())
}

fn parse(text: &str) -> (Vec<String>, Vec<String>) {
    let (mut links, mut anchors, mut heading) = (Vec::new(), Vec::new(), None);
    for event in Parser::new_ext(text, Options::ENABLE_TABLES) {
        match event {
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                links.push(dest_url.to_string())
            }
            Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
            Event::End(TagEnd::Heading(_)) => anchors.extend(heading.take()),
            Event::Text(words) | Event::Code(words) => {
                let kept = words.to_lowercase().replace(' ', "-");
                let kept = kept.chars().filter(|c| c.is_alphanumeric() || matches!(c, '-' | '_'));
                if let Some(heading) = &mut heading {
                    heading.extend(kept);
                }
            }
            _ => {}
        }
    }
    (links, anchors)
}

#[test]
fn every_relative_link_leads_somewhere() {
    let mut broken = Vec::new();
    for page in [markdown_in(root(), false), markdown_in(&root().join("docs"), true)].concat() {
        for link in links_and_anchors(&page).0.iter().filter(|link| !link.contains("://")) {
            let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let has_anchor =
                || anchor.is_empty() || links_and_anchors(&target).1.iter().any(|known| known == anchor);
            if !target.exists() || !has_anchor() {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

/// Asserts that `index` links to all `pages`.
fn assert_lists(index: &Path, mut pages: Vec<PathBuf>) {
    let (links, _) = links_and_anchors(index);
    let listed: Vec<PathBuf> = links.iter().map(|link| index.with_file_name(link)).collect();
    pages.retain(|page| page != index && !listed.contains(page));
    assert!(pages.is_empty(), "{} lacks {pages:#?}", index.display());
}

#[test]
fn every_page_for_users_is_in_the_table_of_contents() {
    let docs = root().join("docs");
    let mut pages = markdown_in(&docs, true);
    pages.retain(|page| !page.starts_with(docs.join("internals")));
    assert_lists(&docs.join("SUMMARY.md"), pages);
}

/// The pages of the rendered book, including its table of contents.
fn book() -> Vec<PathBuf> {
    let contents = root().join("docs/SUMMARY.md");
    let (links, _) = links_and_anchors(&contents);
    let pages = links.iter().map(|link| contents.with_file_name(link)).chain([contents.clone()]);
    pages.map(|page| page.canonicalize().unwrap()).collect()
}

/// Whether the rendered book has the target of a relative link. It copies the files of `docs` that are not pages.
fn is_rendered(target: &Path, book: &[PathBuf]) -> bool {
    let Ok(target) = target.canonicalize() else { return false };
    if target.extension().is_some_and(|extension| extension == "md") {
        return book.contains(&target);
    }
    target.is_file() && target.starts_with(root().join("docs").canonicalize().unwrap())
}

/// The relative paths that a page's text gives for pages or for the internals. An absolute path names an installed file.
fn named_pages(text: &str) -> Vec<String> {
    let mut paths = Vec::new();
    for event in Parser::new_ext(text, Options::ENABLE_TABLES) {
        let (Event::Text(words) | Event::Code(words)) = event else { continue };
        for word in words.split(|c: char| !c.is_alphanumeric() && !"/._-".contains(c)) {
            let word = word.trim_end_matches('.');
            let is_page = word.ends_with(".md") && !word.starts_with('/');
            if is_page || word.contains("docs/internals") {
                paths.push(word.to_string());
            }
        }
    }
    paths
}

/// The links and paths in `text`, as if it were `page`, that a reader of the rendered book cannot follow.
fn references_beyond(book: &[PathBuf], page: &Path, text: &str) -> Vec<String> {
    let mut references = Vec::new();
    for link in parse(text).0.into_iter().filter(|link| !link.contains("://")) {
        let file = link.split_once('#').map_or(link.as_str(), |(file, _)| file);
        if !file.is_empty() && !is_rendered(&page.with_file_name(file), book) {
            references.push(link);
        }
    }

    for path in named_pages(text) {
        let readings = [page.with_file_name(&path), root().join(&path)];
        if !readings.iter().any(|target| is_rendered(target, book)) {
            references.push(path);
        }
    }
    references
}

#[test]
fn the_book_refers_to_no_page_that_it_lacks() {
    let book = book();
    let mut found = Vec::new();
    for page in &book {
        let text = std::fs::read_to_string(page).unwrap();
        for reference in references_beyond(&book, page, &text) {
            found.push(format!("{}: {reference}", page.display()));
        }
    }
    assert!(found.is_empty(), "{found:#?}");
}

#[test]
fn a_reference_beyond_the_book_is_noticed() {
    let book = book();
    let page = root().join("docs/how-to/lab.md");
    let beyond = |text| references_beyond(&book, &page, text);

    assert_eq!(beyond("[ring](../internals/ring.md#knet)"), ["../internals/ring.md#knet"]);
    assert_eq!(beyond("[code](../../xtask/tests/manual.rs)"), ["../../xtask/tests/manual.rs"]);
    assert_eq!(beyond("`docs/internals/ring.md` has it."), ["docs/internals/ring.md"]);
    assert_eq!(beyond("See docs/internals, or ARCHITECTURE.md."), ["docs/internals", "ARCHITECTURE.md"]);

    let within = "[a](sbd.md#timeouts), [b](#fencing), ![c](../pictures/graph.webp), `docs/security.md`";
    assert!(beyond(within).is_empty());
    assert!(beyond("`/usr/share/doc/relevo/CHANGELOG.md`").is_empty());
}

#[test]
fn the_internals_have_their_own_index() {
    let internals = root().join("docs/internals");
    assert_lists(&internals.join("README.md"), markdown_in(&internals, false));
}

#[test]
fn promtool_accepts_the_alert_rules() {
    let rules = root().join("contrib/prometheus/relevo.rules.test.yml");
    let Ok(output) = Command::new("promtool").args(["test", "rules"]).arg(rules).output() else {
        return test_support::skip!("promtool is not installed (apt install prometheus)");
    };
    assert!(output.status.success(), "{output:?}");
}
