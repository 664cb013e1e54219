//! The unit `nginx` of the hosts. It runs nginx where that is possible, and otherwise `mocks/web_server.rs`.

use std::process::Command;

use super::{NODES, on_both};
use crate::common::{Cluster, directory};

const CONFIGURE_NGINX: &str = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=web -keyout /run/web.key -out /run/web.crt &&
        mount -t tmpfs conf /etc/nginx &&
        echo 'master_process off; pid /run/nginx.pid; error_log stderr; events {} http { access_log off; server {
        listen 80; listen 443 ssl; ssl_certificate /run/web.crt; ssl_certificate_key /run/web.key;
        if (-f /run/sick) { return 503; } return 200; } }' >/etc/nginx/nginx.conf";

/// `fence_lab` shows that the host has its own layer over `/usr/sbin`.
const REPLACE_NGINX: &str =
    "{ test -e /usr/sbin/nginx || { test -L /usr/sbin/fence_lab && touch /usr/sbin/nginx; }; } &&
    mount --bind /run/web_server /usr/sbin/nginx && echo '[Service]' >/run/systemd/system/nginx.service";

fn is_nginx() -> bool {
    // nginx gives its temporary directories to another user.
    test_support::is_root() && ["/usr/sbin/nginx", "openssl"].into_iter().all(test_support::is_installed)
}

/// With TLS if the server has it.
pub fn url() -> &'static str {
    if is_nginx() { "https://localhost/" } else { "http://localhost/" }
}

pub fn install(c: &Cluster) {
    if is_nginx() {
        return on_both(c, CONFIGURE_NGINX);
    }

    let program = directory("web-server");
    let mut compile = Command::new("rustc");
    compile.args(["--edition=2024", "tests/mocks/web_server.rs", "-o"]).arg(&program);
    assert!(compile.status().unwrap().success());
    for node in NODES {
        c.install(node, &program, "/run/web_server");
    }
    std::fs::remove_file(program).unwrap();
    on_both(c, REPLACE_NGINX);
}
