# Three nodes on one machine, to try a cluster out. Only this machine reaches them. In this folder:
#   (umask 077; openssl rand -hex 32 >peer-token)
#   sudo chown 7701 peer-token    # the image's user; Compose keeps a secret's owner and mode
#   MUSIC=~/Music docker compose -f compose.three.yml up    # user 7701 must be able to read it; default: two bundled tunes
# Node 1 prints a claim. Use it with: jam --servers 127.0.0.1:7701,127.0.0.1:7702,127.0.0.1:7703 register NAME --invite CLAIM
name: jam-three
x-node: &node
  build: { context: ../.., dockerfile: scripts/package.d/Dockerfile }
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  ulimits: { nofile: 65536 }
  secrets: [peer-token]
x-settings: &settings
  JAM_LISTEN: 0.0.0.0:7701
  JAM_PEER_LISTEN: 0.0.0.0:7801
  JAM_PEERS: 1=node1:7801,2=node2:7801,3=node3:7801
  JAM_PEER_TOKEN_FILE: /run/secrets/peer-token
  JAM_INSECURE_LISTEN: "true"
services:
  node1:
    <<: *node
    environment: { <<: *settings, JAM_ID: "1", JAM_ADVERTISE: "127.0.0.1:7701", JAM_MUSIC: /music }
    ports: ["127.0.0.1:7701:7701"]
    volumes: ["node1:/var/lib/jam", "${MUSIC:-../../docs/tunes}:/music:ro"]
  node2:
    <<: *node
    environment: { <<: *settings, JAM_ID: "2", JAM_ADVERTISE: "127.0.0.1:7702" }
    ports: ["127.0.0.1:7702:7701"]
    volumes: ["node2:/var/lib/jam"]
  node3:
    <<: *node
    environment: { <<: *settings, JAM_ID: "3", JAM_ADVERTISE: "127.0.0.1:7703" }
    ports: ["127.0.0.1:7703:7701"]
    volumes: ["node3:/var/lib/jam"]
volumes: { node1: {}, node2: {}, node3: {} }
secrets:
  peer-token: { file: peer-token }
