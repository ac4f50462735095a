# Keeps compiled dependencies outside the checkout, so that a new clone only compiles Jam.
# Only packages from a registry are stored. Cargo validates them as it validates any target folder, and rebuilds what differs.
# shellcheck shell=bash

dependency_cache=${JAM_BUILD_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/jam-build}

# restore_dependencies FOLDER: fills a profile's folder, such as target/debug, in which nothing was built yet.
restore_dependencies() {
    [[ $dependency_cache != off && ! -d $1/build && -f $dependency_cache/units.tar ]] || return 0
    note "reusing the compiled dependencies in $dependency_cache"
    local unpacked=$1.restoring
    rm -rf "$unpacked"
    mkdir -p "$unpacked" "$1"
    if tar -xf "$dependency_cache/units.tar" -C "$unpacked" --no-same-owner; then
        mv "$unpacked/build" "$1"
    else
        note "the cache is damaged, so this build replaces it"
        rm -f "$dependency_cache/units.tar"
    fi
    rm -rf "$unpacked"
}

# registry_units MESSAGES: the dependencies' folders, build/PACKAGE/HASH, from cargo's JSON messages.
registry_units() {
    grep -F '"package_id":"registry+' "$1" | grep -oE 'build/[^/"]+/[0-9a-f]{16}' | sort -u
}

# save_dependencies FOLDER MESSAGES: replaces the cache with the dependencies of that build, unless it has exactly those.
save_dependencies() {
    [ "$dependency_cache" != off ] || return 0
    local archive=$dependency_cache/units.tar units saved
    units=$(registry_units "$2")
    saved=$(tar -xOf "$archive" --occurrence=1 units 2>/dev/null || true)
    [ "$units" != "$saved" ] || return 0
    say "$units" >"$1/units"
    # Cargo compares modification times, and only the POSIX format keeps their fractions.
    # The rename lets other clones read the cache at any time.
    if ! { mkdir -p "$dependency_cache" &&
        tar --format=posix -cf "$archive.$$" -C "$1" units -T - <<<"$units" &&
        mv "$archive.$$" "$archive"; }; then
        rm -f "$archive.$$"
        note "could not write the cache in $dependency_cache; set JAM_BUILD_CACHE to another folder, or to off"
    fi
}
