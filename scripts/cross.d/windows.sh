# shellcheck shell=bash
# Builds for Windows on Debian. Source it after scripts/lib.sh, and call need_rust first.

# windows_build PROFILE: builds jam.exe and jamd.exe, which need only Windows' own DLLs, and sets `built` to their folder.
# PROFILE is dev, which is unoptimised here, or another Cargo profile. CROSS_DIR holds the build.
windows_build() {
    local target=x86_64-pc-windows-gnu folder=$1 cross
    cross=$(realpath -m "${CROSS_DIR:-${CARGO_TARGET_DIR:-target}/cross}")
    install cmake gcc gcc-mingw-w64-x86-64-posix make
    need_standard_library "$target"
    cargo build --target "$target" --profile "$1" --config scripts/cross.d/windows.toml \
        --target-dir "$cross/windows" --locked --keep-going -p jam-client -p jam-cluster --features simd --bin jam --bin jamd >&2 ||
        die "the build for Windows failed"
    [ "$1" != dev ] || folder=debug
    # shellcheck disable=SC2034 # For the caller.
    built=$cross/windows/$target/$folder
}
