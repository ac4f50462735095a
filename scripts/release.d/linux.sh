# Builds for other people's Linux: Zig links against an old glibc, and Debian's Opus is linked statically.
# shellcheck shell=bash

# That of Debian 10 and RHEL 8.
glibc_baseline=2.28

debian_architecture() { case $1 in x86_64) say amd64 ;; aarch64) say arm64 ;; esac; }
needed_libraries() { objdump -p "$1/jam" "$1/jamd" | awk '$1 == "NEEDED" { print $2 }' | sort -u; }
needed_glibc() { objdump -p "$1/jam" "$1/jamd" | sed -n 's/.* GLIBC_\([0-9.]*\)$/\1/p' | sort -V | tail -n 1; }

# need_sysroot CPU: unpacks Debian's libraries without adding their architecture to the system, and sets `sysroot`.
# Its `link` has no glibc, which would take the place of Zig's. Its `run` is for the emulator.
need_sysroot() {
    local architecture apt package
    sysroot=${target_dir:?}/tools/sysroot-$1
    [ ! -e "$sysroot/complete" ] || return 0
    architecture=$(debian_architecture "$1")
    apt=(apt-get -qq -o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture"
        -o "Dir::State::Lists=$sysroot/apt" -o "Dir::Cache=$sysroot/apt" -o Dir::State::Status=/dev/null)
    mkdir -p "$sysroot/apt/partial"
    (cd "$sysroot/apt" && "${apt[@]}" update && "${apt[@]}" download '^libasound2(t64|-dev)?$' libc6 libgcc-s1 libopus0 libopus-dev) >&2 ||
        die "could not download the libraries for $architecture; build on Debian"
    for package in "$sysroot"/apt/lib{asound,opus-dev}*.deb; do dpkg-deb --extract "$package" "$sysroot/link"; done
    for package in "$sysroot"/apt/*.deb; do dpkg-deb --extract "$package" "$sysroot/run"; done
    [ -e "$sysroot/run/lib" ] || ln -s usr/lib "$sysroot/run/lib"
    rm -r "$sysroot/apt"
    touch "$sysroot/complete"
}

# zig_build TRIPLE PROFILE LIBRARIES LINKER_SCRIPT
zig_build() {
    # Debian's ALSA refers to a newer glibc, but the programs load that of the user's system.
    # Asked to remove debug information, Zig also removes the symbols, which order_code.py needs.
    RUSTFLAGS="${RUSTFLAGS:-} -C link-arg=-Wl,--allow-shlib-undefined -C link-arg=-Wl,-T,$4" \
        PATH=${venv:?}/bin:$PATH OPUS_LIB_STATIC=true OPUS_LIB_DIR=$3 \
        PKG_CONFIG_SYSROOT_DIR=$sysroot/link PKG_CONFIG_LIBDIR=$3/pkgconfig CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=false \
        cargo zigbuild --target "$1.$glibc_baseline" --profile "$2" --config scripts/cross.d/profile.toml \
        --config "profile.$2.package.jam-cluster.strip='none'" \
        --target-dir "$target_dir" "${both_packages[@]:?}" --bin jam --bin jamd >&2
}

# linux_build CPU PROFILE: sets `built` to the programs' folder.
linux_build() {
    local triple=$1-unknown-linux-gnu libraries order
    install gcc pkg-config python3 qemu-user
    python_packages cargo-zigbuild==0.25.1 ziglang==0.17.1
    need_standard_library "$triple"
    need_sysroot "$1"
    libraries=$sysroot/link/usr/lib/$1-linux-gnu
    built=$target_dir/$triple/$(profile_folder "$2")
    order=$built/order.ld
    mkdir -p "$built"
    : >"$order"
    zig_build "$triple" "$2" "$libraries" "$order"
    if [ "$2" != dev ]; then
        python3 -B scripts/release.d/order_code.py "$built" "qemu-$1" -L "$sysroot/run" >"$order"
        # Cargo links a program again if it is missing.
        rm "$built"/build/jam-cluster/*/out/jamd*
        zig_build "$triple" "$2" "$libraries" "$order"
    fi
    is_portable "$built" || die "a release may need only glibc $glibc_baseline and ALSA"
}

# is_portable FOLDER: also says what the programs need.
is_portable() {
    local glibc others
    glibc=$(needed_glibc "$1")
    others=$(needed_libraries "$1" | awk '!/^(ld-linux|lib(c|dl|m|pthread|rt|util)\.so)/' | xargs)
    note "the programs need glibc $glibc and $others"
    [ "$others" = libasound.so.2 ] && printf '%s\n' "$glibc" "$glibc_baseline" | sort -CV
}
