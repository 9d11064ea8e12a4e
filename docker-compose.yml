# The cluster of raft_config.example.json, a container for each part: docker compose up --build, then redis-cli -p 6380.
# --addr-scope docker takes docker_listen_addr and docker_addr of the file; the names of the stores' services are the hosts there. ComposeFileTest keeps the two files together.
x-nokv: &nokv
  # Built by one service, nokv-tso, for all: two builds of one name at a time are refused.
  image: nokv
  pull_policy: never
  restart: unless-stopped
  # Longer than a store takes to stop in order.
  stop_grace_period: 30s
  environment: &environment
    # As in `nokv-launcher cluster`. By default each of the five JVMs would take a quarter of the machine's memory.
    JAVA_OPTS: -Xmx1g
    NOKV_TSO_LISTEN_ADDR: 0.0.0.0:20160
    NOKV_TSO_ADVERTISE_URL: nokv-tso:20160
    NOKV_METRICS_LISTEN_ADDR: 0.0.0.0:9100
    # There is no password, so every container of this file's own network may do everything.
    NOKV_SECURITY_TRUSTED_NETWORK: "true"

services:
  nokv-store-1:
    <<: *nokv
    command: [serve, --config, /etc/nokv/raft_config.json, --store-id, "1", --addr-scope, docker, --workdir, /data]
    volumes: ["./raft_config.example.json:/etc/nokv/raft_config.json:ro", "store-1:/data"]

  nokv-store-2:
    <<: *nokv
    command: [serve, --config, /etc/nokv/raft_config.json, --store-id, "2", --addr-scope, docker, --workdir, /data]
    volumes: ["./raft_config.example.json:/etc/nokv/raft_config.json:ro", "store-2:/data"]

  nokv-store-3:
    <<: *nokv
    command: [serve, --config, /etc/nokv/raft_config.json, --store-id, "3", --addr-scope, docker, --workdir, /data]
    volumes: ["./raft_config.example.json:/etc/nokv/raft_config.json:ro", "store-3:/data"]

  nokv-tso:
    <<: *nokv
    build: .
    environment: { <<: *environment, JAVA_OPTS: -Xmx128m }
    command: [tso, --config, /etc/nokv/raft_config.json, --addr-scope, docker]
    volumes: ["./raft_config.example.json:/etc/nokv/raft_config.json:ro"]

  nokv-gateway:
    <<: *nokv
    command: [gateway, --config, /etc/nokv/raft_config.json, --addr-scope, docker, --addr, "0.0.0.0:6380"]
    volumes: ["./raft_config.example.json:/etc/nokv/raft_config.json:ro"]
    # Reachable from this machine only: there is no password by default.
    ports: ["127.0.0.1:6380:6380", "127.0.0.1:9100:9100"]

volumes:
  store-1:
  store-2:
  store-3:
