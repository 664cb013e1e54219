//! The fields that actions of several kinds have.

use super::{Field, Input};

pub const RESOURCE: &Field = &Field::new("resource", ("Resource", "Recurso")).input(Input::Resource);
pub const NODE: &Field = &Field::new("node", ("Node", "Nodo")).input(Input::Node);
pub const NAME: &Field = &Field::new("name", ("Name", "Nombre"));
pub const VALUE: &Field =
    &Field::new("value", ("Value (leave empty to remove)", "Valor (vacío para eliminarlo)"));
pub const ID: &Field = &Field::new("id", ("Name", "Nombre"));
pub const AGENT: &Field = &Field::new("agent", ("Agent", "Agente"))
    .input(Input::Agent)
    .hint("Enter any part of its name.", "Escriba cualquier parte de su nombre.");
pub const ADDRESS: &Field = &Field::new(
    "address",
    ("Address (if the name does not resolve)", "Dirección (si el nombre no se resuelve)"),
);
pub const NODES: &Field =
    &Field::new("nodes", ("Node names, separated by spaces", "Nombres de los nodos, separados por espacios"));
