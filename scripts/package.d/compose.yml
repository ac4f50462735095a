# A home server, such as a NAS. In this folder, with this machine's address on your network:
#   JAM_PUBLIC_URL=http://192.168.1.20:7701 MUSIC=/srv/music docker compose up
# Open that address, and enter the setup code from the log.
# Without MUSIC, the library has two bundled tunes.
# For network speakers, also set COMPOSE_PROFILES=bridge, and confirm the bridge's login code from the log.
name: jam
x-common: &common
  image: localhost/jam
  pull_policy: never
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
services:
  jam:
    <<: *common
    build: { context: ../.., dockerfile: scripts/package.d/Dockerfile }
    environment:
      JAM_PUBLIC_URL: ${JAM_PUBLIC_URL:?set it to the address of this machine, such as http://192.168.1.20:7701}
    # If not everybody may read the music, name its owner before the first start.
    # user: "1000:100"
    volumes: ["data:/var/lib/jam", "${MUSIC:-../../docs/tunes}:/music:ro"]
    # The second port is for machines that join the cluster.
    ports: ["7701:7701", "7801:7801"]
    hostname: jam
  bridge:
    <<: *common
    profiles: [bridge]
    depends_on: [jam]
    entrypoint: [jam, bridge, --login-by-code]
    # Each flag of `jam bridge --help` is also a variable.
    environment:
      JAM_SERVERS: 127.0.0.1:7701
      # The room to play. If it is not set, that is the personal room of whoever confirms the code.
      JAM_ROOM:
      JAM_CAST: "true"
      JAM_SNAPCAST: "true"
      JAM_UPNP: "true"
    volumes: ["bridge:/var/lib/jam"]
    # Speakers are found by multicast, which does not reach Docker's own networks.
    network_mode: host
    hostname: jam-bridge
    # Without it, the bridge ignores the signal to stop while it waits.
    init: true
    # The image's check is for a node.
    healthcheck: { disable: true }
volumes: { bridge: {}, data: {} }
