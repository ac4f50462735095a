# A minimal Debian and a private LAN, for tests of what people install. The host is 192.0.2.1, and the guest 192.0.2.2.
# shellcheck shell=bash

# need_debian: sets `debian` to a root without Rust, which is kept between runs.
need_debian() {
    debian=$(realpath -m "${CARGO_TARGET_DIR:-target}/tools/debian")
    [ ! -d "$debian" ] || return 0
    install debootstrap
    mkdir -p "$debian.partial"
    debootstrap --variant=minbase bookworm "$debian.partial" >&2
    mv "$debian.partial" "$debian"
}

# find_archive FOLDER: sets `archive` to the release's archive for this machine.
find_archive() {
    local found=("$1"/jam-*-"$(uname -m)"-linux.tar.gz)
    [[ ${#found[@]} -eq 1 && -f ${found[0]} ]] || usage_error "$1 must hold one release for this machine, from scripts/release"
    archive=$(realpath "${found[0]}")
}

on() { ip netns exec "jam-$$-$1" "${@:2}"; }

add_machine() {
    ip netns add "jam-$$-$1"
    machines+=("$1")
    on "$1" ip link set lo up
}

# connect MACHINE INTERFACE NETWORK: a new machine at NETWORK.2, wired to that interface of the host at NETWORK.1.
connect() {
    add_machine "$1"
    on host ip link add "$2" up type veth peer name eth0 netns "jam-$$-$1"
    on host ip address add "$3.1/24" dev "$2"
    on "$1" ip address add "$3.2/24" dev eth0
    on "$1" ip link set eth0 up
}

processes() { ip netns pids "jam-$$-$1"; }
is_off() { [ -z "$(processes "$1")" ]; }
signal() { processes "$1" | xargs -r kill "-$2" 2>/dev/null || true; }
shut_down() { signal "$1" TERM; await "the $1 to stop" is_off "$1"; }

remove_machines() {
    local status=$? machine
    [ "$status" -eq 0 ] || tail -n 20 "$work"/*.log >&2 || true
    for machine in "${machines[@]}"; do
        signal "$machine" KILL
        ip netns delete "jam-$$-$machine"
    done
    wait 2>/dev/null
    rm -rf --one-file-system "$work"
}

# Sets `work` to a temporary folder, whose *.log files are shown after a failure. The guest has the programs of `archive`.
start_machines() {
    [ "$(id -u)" -eq 0 ] || die "run this as root; it needs chroot and network namespaces"
    install curl iproute2 jq libasound2-dev
    work=$(mktemp -d) machines=()
    trap remove_machines EXIT
    mkdir "$work/programs"
    tar -C "$work/programs" --strip-components 1 -xf "$archive"
    add_machine host
    connect guest eth0 192.0.2
}

# await WHAT COMMAND...
await() {
    local deadline=$((SECONDS + 120))
    until "${@:2}" >"$work/await.log" 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || die "timed out waiting for $1"
        sleep 0.3
    done
}

# prints TEXT COMMAND...
prints() {
    local said
    said=$("${@:2}") && [[ $said = *"$1"* ]] && return
    note "expected '$1' from ${*:2}: $said"
    return 1
}

# fails_with TEXT COMMAND...
fails_with() {
    local said
    if said=$("${@:2}" 2>&1) || [[ $said != *"$1"* ]]; then die "expected the error '$1' from ${*:2}: $said"; fi
}

# jam_of PERSON ARGUMENT...: on the guest's machine.
jam_of() { on guest env -i "HOME=$work/$1" "USER=$1" JAM_DEADLINE=30 "$work/programs/bin/jam" "${@:2}"; }

has_sound() { [ "$(tr -d '\0' <"$1" | wc -c)" -gt 100000 ]; }

# guest_hears LINK: a stranger opens the page, enters as a browser does, and records the music with jam join.
guest_hears() {
    local curl=(on guest curl -sS --fail-with-body --noproxy '*') origin=${1%/j/*} name=bob$RANDOM
    [[ $1 = http://192.0.2.1:* ]] || die "the link $1 does not name the host"
    prints '<html' "${curl[@]}" "$1"
    prints "web$name" "${curl[@]}" -H "Origin: $origin" "$origin/web/session" \
        --json "{\"action\": \"enter\", \"name\": \"web$name\", \"invite\": \"${1#*#}\", \"attempt\": \"$(mcookie)$(mcookie)\"}"
    jam_of "$name" join "$1" --headless --output "virtual:wav=$work/$name.wav" >"$work/guest.log" 2>&1 &
    await "sound at the guest" has_sound "$work/$name.wav"
    shut_down guest
}

# open_party LOG WORD: Ann takes over a new server with the setup code in its log, and plays that song for a guest.
open_party() {
    await "the setup code" grep -e --invite "$1"
    # The code may be from an earlier start.
    await "the server" on guest curl -fs --noproxy '*' http://192.0.2.1:7701
    jam_of ann --servers 192.0.2.1:7701 register --invite "$(sed -n 's/.*--invite //p' "$1")" <<<'correct horse'
    jam_of ann create Party
    await "the library" jam_of ann add --find "$2" --now
    jam_of ann repeat all
    jam_of ann play
    guest_hears "$(jam_of ann invite --json | jq -r .link)"
    prints jam1_192.0.2.1:7801_ jam_of ann cluster invite
}
