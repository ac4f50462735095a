# A home server, such as a NAS. In this folder, with this machine's address on your network:
#   JAM_PUBLIC_URL=http://192.168.1.20:7701 MUSIC=/srv/music docker compose up
# Open that address, and enter the setup code from the log. Without MUSIC, the library has two bundled tunes.
name: jam
services:
  jam:
    image: localhost/jam
    pull_policy: never
    build: { context: ../.., dockerfile: scripts/package.d/Dockerfile }
    environment:
      JAM_PUBLIC_URL: ${JAM_PUBLIC_URL:?set it to the address of this machine, such as http://192.168.1.20:7701}
    # If not everybody may read the music, name its owner before the first start.
    # user: "1000:100"
    volumes: ["data:/var/lib/jam", "${MUSIC:-../../docs/tunes}:/music:ro"]
    # The second port is for machines that join the cluster.
    ports: ["7701:7701", "7801:7801"]
    hostname: jam
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
volumes: { data: {} }
