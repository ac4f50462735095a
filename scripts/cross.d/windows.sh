# shellcheck shell=bash
# Builds for Windows on Debian. Source it after scripts/lib.sh.

# windows_build PROFILE: builds jam.exe and jamd.exe, which need only Windows' own DLLs, and sets `built` to their folder.
# PROFILE is dev, which is unoptimised here, or another Cargo profile. CROSS_DIR holds the toolchain and the build.
windows_build() {
    local target=x86_64-pc-windows-gnu folder=$1 cross rust
    cross=$(realpath -m "${CROSS_DIR:-${CARGO_TARGET_DIR:-target}/cross}")
    rust=$cross/windows-rust
    install cmake gcc gcc-mingw-w64-x86-64-posix make
    if [ ! -x "$rust/bin/cargo" ]; then
        command -v micromamba >/dev/null || die "micromamba is missing; it installs the cross toolchain from conda-forge"
        micromamba create -qy -p "$rust" -c conda-forge rust=1.95.0 rust-src=1.95.0 >&2 || die "could not install Rust for Windows"
    fi
    # conda-forge has no standard library for this target, so Cargo builds it from source.
    PATH=$rust/bin:$PATH RUSTC_BOOTSTRAP=1 JAM_COMMIT=${JAM_COMMIT:-$(commit)} \
        cargo build -Zbuild-std=std,panic_unwind --target "$target" --profile "$1" --config scripts/cross.d/windows.toml \
        --target-dir "$cross/windows" --locked --keep-going -p jam-client -p jam-cluster --features simd --bin jam --bin jamd >&2 ||
        die "the build for Windows failed"
    [ "$1" != dev ] || folder=debug
    # shellcheck disable=SC2034 # For the caller.
    built=$cross/windows/$target/$folder
}
