# Run this on each host, whose directory /etc/relevo has relevo.toml and the key. podman-compose 1.0.3 cannot use the host's network.
services:
  relevo:
    image: localhost/relevo
    container_name: relevo
    network_mode: host
    cap_add: [NET_ADMIN, NET_RAW]
    # A mounted file would keep its old contents when an editor replaces it.
    volumes: ["/etc/relevo:/etc/relevo:ro"]
    restart: unless-stopped
