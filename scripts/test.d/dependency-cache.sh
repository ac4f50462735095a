# Keeps compiled dependencies outside the checkout, so that a new clone only compiles Jam.
# Only packages from a registry are stored. Cargo validates them as it validates any target folder, and rebuilds what differs.
# shellcheck shell=bash

dependency_cache=${JAM_BUILD_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jam-build}

# restore_dependencies FOLDER: fills a profile's folder, such as target/debug, in which nothing was built yet.
restore_dependencies() {
    [[ $dependency_cache != off && ! -d $1/.fingerprint && -f $dependency_cache/dependencies.tar ]] || return 0
    note "reusing the compiled dependencies in $dependency_cache"
    local unpacked=$1.restoring
    rm -rf "$unpacked"
    mkdir -p "$unpacked" "$1"
    if tar -xf "$dependency_cache/dependencies.tar" -C "$unpacked" --no-same-owner; then
        # The fingerprints come last: cargo trusts no file without them.
        rm -rf "$1/build" "$1/deps"
        mv "$unpacked/build" "$unpacked/deps" "$unpacked/.fingerprint" "$1"
    else
        note "the cache is damaged, so this build replaces it"
        rm -f "$dependency_cache/dependencies.tar"
    fi
    rm -rf "$unpacked"
}

# registry_units MESSAGES: the hashes that cargo puts into the names of the dependencies' files, from its JSON messages.
registry_units() {
    grep -F '"package_id":"registry+' "$1" | grep -oE '/(build|deps)/[^/"]+-[0-9a-f]{16}' | sed 's/.*-//' | sort -u
}

# save_dependencies FOLDER MESSAGES: replaces the cache with the dependencies of that build, unless it has exactly those.
save_dependencies() {
    [ "$dependency_cache" != off ] || return 0
    local archive=$dependency_cache/dependencies.tar units saved
    units=$(registry_units "$2")
    saved=$(tar -xOf "$archive" --occurrence=1 units 2>/dev/null || true)
    [ "$units" != "$saved" ] || return 0
    say "$units" >"$1/units"
    # Cargo compares modification times, and only the POSIX format keeps their fractions.
    # The rename lets other clones read the cache at any time.
    if ! { mkdir -p "$dependency_cache" &&
        (cd "$1" && say units && find .fingerprint build deps -mindepth 1 -maxdepth 1 | grep -Ff units) |
        tar --format=posix -cf "$archive.$$" -C "$1" -T - &&
        mv "$archive.$$" "$archive"; }; then
        rm -f "$archive.$$"
        note "could not write the cache in $dependency_cache; set JAM_BUILD_CACHE to another folder, or to off"
    fi
}
