//! `pcs_settings.conf`, which has the permissions on the local cluster and the other clusters that the web UI shows.

use privileges::Permission;
use serde_json::{Value, json};

use crate::shared::{Rights, SharedFile};

const FORMAT_VERSION: u64 = 2;

/// The permissions of one user or group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub is_group: bool,
    pub name: String,
    pub allow: Vec<Permission>,
}

impl Entry {
    /// `None` for an entry that grants nothing to anyone, because it is malformed.
    fn parse(entry: &Value) -> Option<Entry> {
        let is_group = match entry["type"].as_str()? {
            "group" => true,
            "user" => false,
            _ => return None,
        };
        let names = entry["allow"].as_array().into_iter().flatten().filter_map(Value::as_str);
        let allow = names.filter_map(Permission::from_name).collect();
        Some(Entry { is_group, name: entry["name"].as_str()?.into(), allow })
    }

    pub fn kind(&self) -> &'static str {
        if self.is_group { "group" } else { "user" }
    }

    pub fn allows(&self, wanted: Permission) -> bool {
        self.allow.iter().any(|given| given.includes(wanted))
    }

    /// Its permissions and those that they imply.
    pub fn effective(&self) -> impl Iterator<Item = Permission> {
        Permission::ALL.into_iter().filter(|permission| self.allows(*permission))
    }

    pub fn to_json(&self) -> Value {
        let mut allow: Vec<&str> = self.allow.iter().map(|permission| permission.name()).collect();
        allow.sort_unstable();
        json!({"type": self.kind(), "name": self.name, "allow": allow})
    }

    fn right(&self, permission: Permission) -> String {
        format!("{} for {} {}", permission.name(), self.kind(), self.name)
    }
}

/// The name of another cluster, and the names of its nodes.
pub type Cluster = (String, Vec<String>);

/// The file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    pub data_version: u64,
    pub clusters: Vec<Cluster>,
    pub permissions: Vec<Entry>,
}

impl Default for Settings {
    /// Without a file, members of haclient have all permissions but `full`.
    fn default() -> Settings {
        let allow = vec![Permission::Read, Permission::Write, Permission::Grant];
        let permissions = vec![Entry { is_group: true, name: "haclient".into(), allow }];
        Settings { data_version: 0, clusters: Vec::new(), permissions }
    }
}

fn list<T>(value: &Value, parse: impl Fn(&Value) -> Option<T>) -> Vec<T> {
    value.as_array().into_iter().flatten().filter_map(parse).collect()
}

fn cluster(value: &Value) -> Option<Cluster> {
    Some((value["name"].as_str()?.into(), list(&value["nodes"], |node| Some(node.as_str()?.into()))))
}

impl SharedFile for Settings {
    const NAME: &str = "pcs_settings.conf";
    const MODE: u32 = 0o644;

    fn decode(text: &str) -> Option<Settings> {
        let file: Value = serde_json::from_str(text).ok()?;
        match file {
            // The oldest format is a list of clusters, without permissions.
            Value::Array(_) => Some(Settings { clusters: list(&file, cluster), ..Settings::default() }),
            Value::Object(_) => Some(Settings {
                data_version: file["data_version"].as_u64().unwrap_or(0),
                clusters: list(&file["clusters"], cluster),
                permissions: list(&file["permissions"]["local_cluster"], Entry::parse),
            }),
            _ => None,
        }
    }

    fn encode(&self) -> String {
        let clusters = self.clusters.iter().map(|(name, nodes)| json!({"name": name, "nodes": nodes}));
        let file = json!({
            "format_version": FORMAT_VERSION,
            "data_version": self.data_version,
            "clusters": Value::from_iter(clusters),
            "permissions": {"local_cluster": Value::from_iter(self.permissions.iter().map(Entry::to_json))},
        });
        format!("{file:#}")
    }

    fn version(&self) -> u64 {
        self.data_version
    }

    fn set_version(&mut self, version: u64) {
        self.data_version = version;
    }

    fn has_same_content(&self, other: &Settings) -> bool {
        self.rights() == other.rights() && self.clusters == other.clusters
    }

    fn rights(&self) -> Rights {
        self.permissions.iter().flat_map(|entry| entry.effective().map(|it| entry.right(it))).collect()
    }

    fn withdraw(&mut self, rights: &Rights, _own: Option<&Settings>) {
        self.permissions.retain_mut(|entry| {
            let withdrawn: Vec<_> =
                entry.effective().filter(|it| rights.contains(&entry.right(*it))).collect();
            if withdrawn.is_empty() {
                return true;
            }

            let is_kept = |permission: &Permission| !withdrawn.iter().any(|gone| permission.includes(*gone));
            entry.allow = entry.effective().filter(is_kept).collect();
            !entry.allow.is_empty()
        });
    }

    /// A permission that only one copy has may have been withdrawn in the other, so it is dropped.
    fn merge(&mut self, other: &Settings) {
        self.withdraw(&(&self.rights() - &other.rights()), None);
        for cluster in &other.clusters {
            if self.clusters.iter().all(|(name, _)| *name != cluster.0) {
                self.clusters.push(cluster.clone());
            }
        }
    }
}
