# Three members without TLS, published on the host's loopback only. deploy/Containerfile builds the image.
name: cairn

x-member: &member
  image: localhost/cairn:0.9.0
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  mem_limit: 1g
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment:
    ETCD_DATA_DIR: /var/lib/cairn/data
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    # Otherwise a web page could reach the published ports, under a name of its own that resolves to 127.0.0.1.
    ETCD_HOST_WHITELIST: localhost,127.0.0.1,n1,n2,n3
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
    ETCD_INITIAL_CLUSTER: n1=http://n1:2380,n2=http://n2:2380,n3=http://n3:2380
    ETCD_INITIAL_CLUSTER_TOKEN: cairn-compose
    ETCD_QUOTA_BACKEND_BYTES: ${ETCD_QUOTA_BACKEND_BYTES:-0}
  healthcheck:
    # Not `endpoint health`, which fails during an alarm, when clients must still reach the members to free space.
    test: [CMD, cairnctl, get, health]
    interval: 5s
    timeout: 10s
    start_period: 30s

services:
  n1:
    <<: *member
    command: [--name=n1, "--advertise-client-urls=http://n1:2379", "--initial-advertise-peer-urls=http://n1:2380"]
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["n1:/var/lib/cairn"]
  n2:
    <<: *member
    command: [--name=n2, "--advertise-client-urls=http://n2:2379", "--initial-advertise-peer-urls=http://n2:2380"]
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["n2:/var/lib/cairn"]
  n3:
    <<: *member
    command: [--name=n3, "--advertise-client-urls=http://n3:2379", "--initial-advertise-peer-urls=http://n3:2380"]
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["n3:/var/lib/cairn"]

volumes:
  n1:
  n2:
  n3:
