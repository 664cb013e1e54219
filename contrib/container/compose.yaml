# Run this on each host, in a directory whose subdirectory relevo has relevo.toml and the key.
services:
  relevo:
    image: localhost/relevo
    container_name: relevo
    network_mode: host
    cap_add: [NET_ADMIN, NET_RAW]
    # A mounted file would keep its old contents when an editor replaces it.
    volumes: ["./relevo:/etc/relevo:ro"]
    restart: unless-stopped
