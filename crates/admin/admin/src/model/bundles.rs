//! Bundles with a container type that pcs does not support.

use cib_model::find::{CONTAINERS, container};
use xml::{Document, Element};

/// What is said of a bundle with containers of another kind.
pub fn unsupported(bundle: Element<'_>) -> Option<String> {
    let (id, known) = (bundle.attr("id").unwrap_or_default(), crate::report::quoted_list(CONTAINERS));
    let text =
        || format!("Bundle '{id}' uses unsupported container type. Supported container types are: {known}");
    container(bundle).is_none().then(text)
}

/// The same for all bundles.
pub fn unsupported_bundles(doc: &Document) -> impl Iterator<Item = String> {
    let top = doc.root_element().path(&["configuration", "resources"]);
    top.into_iter().flat_map(|top| top.children_named("bundle")).filter_map(unsupported)
}
