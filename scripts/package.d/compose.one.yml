# One node, which only this machine reaches. For phones, use compose.yml instead. In this folder:
#   (umask 077; openssl rand -hex 32 >peer-token)
#   sudo chown 7701 peer-token    # the image's user; Compose keeps a secret's owner and mode
#   MUSIC=~/Music docker compose -f compose.one.yml up    # user 7701 must be able to read it; default: two bundled tunes
# The node prints a claim. Use it with: jam --servers 127.0.0.1:7701 register NAME --invite CLAIM
name: jam-one
services:
  node1:
    build: { context: ../.., dockerfile: scripts/package.d/Dockerfile }
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    ulimits: { nofile: 65536 }
    secrets: [peer-token]
    environment:
      JAM_ID: "1"
      JAM_LISTEN: 0.0.0.0:7701
      JAM_PEERS: 1=127.0.0.1:7701
      JAM_PEER_TOKEN_FILE: /run/secrets/peer-token
      JAM_INSECURE_LISTEN: "true"
      JAM_MUSIC: /music
    ports: ["127.0.0.1:7701:7701"]
    volumes: ["node1:/var/lib/jam", "${MUSIC:-../../docs/tunes}:/music:ro"]
volumes: { node1: {} }
secrets:
  peer-token: { file: peer-token }
