//! Requests to the pcsd of other hosts: HTTPS on port 2224, as pcs 0.11 sends them.
//!
//! Every request but the first carries the cookie `token=<token of the host>`. The certificate is not verified: a host
//! proves its identity by accepting the token that it issued. Request bodies are forms
//! (`application/x-www-form-urlencoded`), in which `data_json` is a field that holds JSON.
//!
//! | call | parameters | answer |
//! |---|---|---|
//! | `POST /remote/auth` | `username`, `password` | the token, or an empty body for a wrong password |
//! | `GET /remote/check_auth?check_auth_only=1` | | 200 when the token is good, 401 otherwise |
//! | `GET /remote/check_host` | | JSON `{"services": {"pacemaker": {"installed", "enabled", "running", "version"}, "corosync", "pcsd", …}, "cluster_configuration_exists": bool}` |
//! | `GET /remote/cluster_destroy` | | text |
//! | `POST /remote/known_hosts_change` | `data_json` = `{"known_hosts_add": {name: {"dest_list": [{"addr", "port"}], "token"}}, "known_hosts_remove": [name]}` | 200 |
//! | `POST /remote/remove_file` | `data_json` = `{"pcsd settings": {"type": "pcsd_settings"}}` | JSON `{"files": {name: {"code": "deleted" or "not_found", "message"}}}` |
//! | `POST /remote/put_file` | `data_json` = `{name: {"type": "corosync_authkey" or "pcmk_remote_authkey", "data": base64, "rewrite_existing": true}}`, or `{"corosync.conf": {"type": "corosync_conf", "data": text}}` | JSON `{"files": {name: {"code": "written" or "rewritten" or "same_content", "message"}}}` |
//! | `GET /remote/cluster_start`, `/remote/cluster_enable`, `/remote/cluster_disable` | | text that is shown after the node's name |
//! | `POST /remote/cluster_stop` | `component` = `pacemaker` or `corosync`, `force` = `1` | text |
//! | `POST /remote/set_corosync_conf` | `corosync_conf` | `Succeeded` |
//! | `GET /remote/get_corosync_conf` | | the file |
//! | `GET /remote/get_quorum_info` | | output of `corosync-quorumtool -p -s` |

#[allow(clippy::disallowed_methods, reason = "a dry run is handled here")]
pub mod client;
mod fan_out;
pub mod progress;
mod report;
pub mod responses;
#[allow(clippy::disallowed_methods, reason = "only the client sends requests, and it handles a dry run")]
pub mod ssh;
#[allow(clippy::disallowed_methods, reason = "a login changes nothing")]
mod ssh_connection;
mod sudo_login;
mod transfer;

pub use client::{Body, Call, CallEvent, Client, Reply, ReplyError, Transport};
pub use fan_out::{
    Outcome, Skip, broadcast, broadcast_quietly, call_all, call_each, calls, fan_out, json, names, online,
    query_one, responding,
};
pub use fan_out::{Replies, query, require_cluster_scope};
pub use pcsd_client::PORT;
pub use pcsd_client::known_hosts::{Host, KnownHosts};
pub use report::{Remedy, RemoteReport, RequestReport, Step};
pub use sudo_login::Administrator;
pub use transfer::TransferReport;
pub use transfer::{File, remove_file, send_files};
