#!/bin/sh
# Installs a release of Jam. Nothing runs before the last line, so a truncated download changes nothing.
set -eu

# scripts/release fills these in.
version='@VERSION@' from='@URL@' glibc='@GLIBC@'

die() { printf 'install.sh: %s\n' "$1" >&2; exit "${2:-1}"; }
has() { command -v "$1" >/dev/null; }

show_help() {
    cat <<END
sh install.sh [--from URL | --from DIR] [--prefix DIR]: installs Jam $version, after verifying its checksum.

  --from     where the release's files are (default: ${from:-the folder of this script})
  --prefix   the programs go into DIR/bin (default: ~/.local, or /usr/local for root)
END
}

target() {
    case $(uname -sm)/$(getconf LONG_BIT) in
    'Linux x86_64/64') echo x86_64-linux ;;
    'Linux aarch64/64') echo aarch64-linux ;;
    'Darwin arm64/64') echo aarch64-macos ;;
    *) die "there is no archive for $(getconf LONG_BIT)-bit $(uname -sm); build Jam with scripts/install" ;;
    esac
}

fetch() {
    case $from in
    http://* | https://*)
        if has curl; then curl -fsSL -o "$work/$1" "$from/$1"
        elif has wget; then wget -q -O "$work/$1" "$from/$1"
        else die "install curl or wget first"; fi
        ;;
    *) cp "$from/$1" "$work" ;;
    esac || die "can't get $from/$1; name the release's address or folder with --from"
}

verify() {
    actual=$(if has sha256sum; then sha256sum; else shasum -a 256; fi <"$work/$1")
    [ "${actual%% *}" = "$(cut -d' ' -f1 "$work/$1.sha256")" ] ||
        die "$1 does not match its checksum, so nothing was installed; download it again"
}

check_runs() {
    said=$("$1/bin/jamd" --version 2>&1 && "$1/bin/jam" --version 2>&1) || case $said in
    *libasound*) die "Jam needs ALSA; install the package libasound2, libasound2t64 or alsa-lib, and run this again" ;;
    *) die "Jam does not run here, so nothing was installed; on Linux it needs glibc $glibc or later: $said" ;;
    esac
}

# Renaming also replaces a program that is running.
move_files() {
    (cd "$1" && find . -type f) | sed 's,/[^/]*$,,; s,^\./,,' | sort -u | while read -r folder; do
        { mkdir -p "$prefix/$folder" 2>/dev/null && [ -w "$prefix/$folder" ]; } ||
            die "can't write to $prefix/$folder, so nothing was installed; choose another --prefix"
    done
    (cd "$1" && find . -type f) | while read -r file; do
        mv -f "$1/$file" "$prefix/$file"
    done
}

main() {
    umask 022
    if [ "$(id -u)" -eq 0 ]; then prefix=/usr/local; else prefix=$HOME/.local; fi
    while [ $# -gt 0 ]; do
        case $1 in
        -h | --help) show_help; exit ;;
        --from=?*) from=${1#*=}; shift; continue ;;
        --prefix=?*) prefix=${1#*=}; shift; continue ;;
        --from) from=${2:-} ;;
        --prefix) prefix=${2:-} ;;
        *) die "unknown argument $1; see: sh install.sh --help" 2 ;;
        esac
        [ -n "${2:-}" ] || die "$1 needs a value; see: sh install.sh --help" 2
        shift 2
    done
    # Shells leave the ~ of --prefix=~/DIR alone.
    case $prefix in \~ | \~/*) prefix=$HOME${prefix#?} ;; esac
    from=${from:-$(dirname "$0")}
    from=${from%/}
    name=jam-$version-$(target)
    from=${from%/"$name".tar.gz}
    # Not in /tmp, where programs may be forbidden to run.
    work=$(mkdir -p "$prefix" && mktemp -d "$prefix/.jam.XXXXXX") || die "can't write to $prefix; choose another --prefix"
    trap 'rm -rf "$work"' EXIT
    trap 'exit 1' HUP INT TERM
    prefix=$(cd "$prefix" && pwd)
    fetch "$name.tar.gz.sha256"
    fetch "$name.tar.gz"
    verify "$name.tar.gz"
    tar -C "$work" -xozf "$work/$name.tar.gz"
    check_runs "$work/$name"
    move_files "$work/$name"
    echo "Installed $("$prefix/bin/jam" --version) in $prefix/bin. To start a party, run:"
    quoted=$(printf '%s\n' "$prefix" | sed 's/["$`\\]/\\&/g')
    [ "$(command -v jam)" = "$prefix/bin/jam" ] || printf '%s\n' "  export PATH=\"$quoted/bin:\$PATH\""
    echo "  jam host ~/Music"
}

main "$@"
