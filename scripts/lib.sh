# What the scripts share. Source it; it changes into the top of the tree.
set -euo pipefail
# With this variable, `cd` prints its folder, and may choose another one.
unset CDPATH
cd "$(dirname "${BASH_SOURCE[0]}")/.."

say() { printf '%s\n' "$*"; }
note() { printf '%s\n' "$*" >&2; }
die() { note "$(basename "$0"): $*"; exit 1; }
usage_error() { note "$(basename "$0"): $*; see: $0 --help"; exit 2; }
# The help of a script is the comment at its top.
show_help() { awk 'NR > 1 { if (!/^#/ || /^# shellcheck/) exit; sub(/^# ?/, ""); print }' "$1"; }

# seconds TEXT: a time span in whole seconds, written as for the programs: 90, 20s, 5m or 1h.
seconds() {
    [[ $1 =~ ^0*([0-9]{1,7})([smh]?)$ ]] || return 1
    local units=1
    case ${BASH_REMATCH[2]} in m) units=60 ;; h) units=3600 ;; esac
    echo $((BASH_REMATCH[1] * units))
}
# is_on TEXT: whether a variable sets a flag, as for the programs.
is_on() { case ${1,,} in '' | 0 | f | false | n | no | off) return 1 ;; esac; }

# not_run WHAT WHY: scripts/test repeats this at its end.
not_run() {
    note "not run: $1: $2"
    [ -z "${NOT_RUN_LOG:-}" ] || say "$1: $2" >>"$NOT_RUN_LOG"
}

# The commit that this tree is of, if that is known. In an archive, git has put it here (.gitattributes).
archived='$Format:%h$'
commit() {
    if [ -e .git ]; then git rev-parse --short HEAD 2>/dev/null || true
    elif [[ $archived =~ ^[0-9a-f]+$ ]]; then echo "$archived"; fi
}

# Debian packages that building needs.
build_packages=(gcc libc6-dev pkg-config libasound2-dev libopus-dev)

# install PACKAGE...: what of these Debian packages is missing.
install() {
    local missing=() package
    command -v dpkg-query >/dev/null || { note "not a Debian system: install $* yourself"; return; }
    for package in "$@"; do
        dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null | grep -qx installed || missing+=("$package")
    done
    [ ${#missing[@]} -eq 0 ] && return
    [ "$(id -u)" -eq 0 ] || die "these packages are missing; as root run: apt-get install ${missing[*]}"
    note "installing ${missing[*]}"
    { apt-get update -q && DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "${missing[@]}"; } >&2 ||
        die "could not install ${missing[*]}"
}

# The system's libraries that the programs link.
need_build_packages() {
    [[ $OSTYPE = darwin* ]] || { install "${build_packages[@]}"; return; }
    export OPUS_LIB_STATIC=true OPUS_LIB_DIR=${OPUS_LIB_DIR:-$(brew --prefix opus)/lib}
    [ -f "$OPUS_LIB_DIR/libopus.a" ] || die "libopus is missing; run: brew install opus"
}

# download_packages DIR PACKAGE...: only root may update the system's package lists, so outdated ones are replaced by private ones.
download_packages() (
    cd "$1" && mkdir -p lists/partial || exit
    local private=(apt-get -q -o "Dir::State::Lists=$1/lists" -o "Dir::Cache=$1")
    apt-get -q download "${@:2}" 2>/dev/null || { "${private[@]}" update && "${private[@]}" download "${@:2}"; }
)

# unpack_server PROGRAM [PACKAGE...]: puts a server on the PATH, from these Debian packages or the one of its name. Installing
# them would enable a service, so they are unpacked below target/tools, and only missing shared libraries are installed.
unpack_server() {
    local program=$1 root archive depends
    [ $# -eq 1 ] || shift
    root=$(realpath -m "${CARGO_TARGET_DIR:-target}/tools/$program")
    PATH=$PATH:/usr/sbin:$root/usr/bin:$root/usr/sbin
    ! command -v "$program" >/dev/null || return 0
    command -v apt-get >/dev/null || { note "not a Debian system: put $program on the PATH yourself"; return; }
    note "unpacking $* into $root"
    rm -rf "$root/download"
    mkdir -p "$root/download"
    download_packages "$root/download" "$@" >&2 || die "could not download $*; put $program on the PATH"
    for archive in "$root"/download/*.deb; do
        mapfile -t depends < <(dpkg-deb --field "$archive" Depends | tr , '\n' | awk '$1 ~ /^lib/ && $1 !~ /^libjs-|-tools$/ { print $1 }')
        install "${depends[@]}"
    done
    for archive in "$root"/download/*.deb; do dpkg-deb --extract "$archive" "$root"; done
    rm -r "$root/download"
}

# `engines` of package.json. Debian 12's nodejs is older, so no script installs it.
oldest_node=26
need_node() {
    local found advice="install Node.js $oldest_node or newer from https://nodejs.org, and put it first on the PATH"
    found=$(node --version 2>/dev/null) || die "Node.js is missing; $advice"
    [[ $found =~ ^v([0-9]+) && ${BASH_REMATCH[1]} -ge $oldest_node ]] || die "Node.js $found is too old; $advice"
}

# node_packages NAME@VERSION...: has npm put these into target/node, unless they are there.
node_packages() {
    local package
    need_node
    node_modules=$(mkdir -p "${CARGO_TARGET_DIR:-target}/node" && cd "${CARGO_TARGET_DIR:-target}/node" && pwd)/node_modules
    for package in "$@"; do
        ! grep -qs "\"version\": \"${package##*@}\"" "$node_modules/${package%@*}/package.json" || continue
        note "installing $package with npm"
        npm install --prefix "${node_modules%/*}" --save-exact --ignore-scripts --silent "$package" >&2 ||
            die "npm could not install $package"
    done
}

# The browser driver of all tests and benchmarks.
need_puppeteer() {
    node_packages puppeteer-core@26.3.0
    export NODE_PATH=$node_modules
}

# The OpenID Connect provider that single sign-on is tested against.
need_oidc_provider() {
    node_packages oidc-provider@9.17.0
    export NODE_PATH=$node_modules
}

# python_packages NAME==VERSION...: installs these into the virtual environment target/python, unless they are there.
python_packages() {
    venv=$(realpath -m "${CARGO_TARGET_DIR:-target}/python")
    ! grep -qsxF "$*" "$venv/installed" || return 0
    python3 -c 'import ensurepip' 2>/dev/null || install python3-venv
    note "installing $* with pip"
    { python3 -m venv "$venv" && "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile "$@"; } >&2 ||
        die "pip could not install $*"
    say "$*" >>"$venv/installed"
}

# cargo_tool NAME VERSION: puts a cargo subcommand on the PATH. Debian has none of them, and compiling one takes minutes, so
# conda-forge's build comes first where micromamba is installed.
cargo_tool() {
    local root
    root=$(realpath -m "${CARGO_TARGET_DIR:-target}/tools/$1-$2")
    PATH=$PATH:$root/bin
    ! command -v "$1" >/dev/null || return 0
    note "installing $1 $2"
    if command -v micromamba >/dev/null && micromamba create -qy -p "$root" -c conda-forge "$1=$2" >&2; then return; fi
    env -u CARGO_BUILD_TARGET_DIR cargo install --locked --debug --root "$root" "$1@$2" >&2 || die "could not install $1"
}

need_nextest() { cargo_tool cargo-nextest 0.9.155; }
need_cargo_deny() { cargo_tool cargo-deny 0.19.0; }
need_protobufjs() { node_packages protobufjs@8.8.1; }
# For the scripts that read the page's code. TypeScript 7 lacks this API, and has one that drives its native program.
need_typescript_api() { node_packages @typescript/typescript6@6.0.2; }

need_linters() {
    node_packages @biomejs/biome@2.6.13 @types/node@26.6.13 typescript@7.1.2
    need_typescript_api
    need_protobufjs
    # mypy needs the types of numpy, which the benchmarks import. Later releases of numpy drop Debian 12's Python 3.11.
    python_packages mypy==2.5.0 ruff==0.17.9 numpy==2.4.6
}

# Other people's Subsonic clients and server.
need_subsonic_software() {
    python_packages py-opensonic==10.4.1 jsonschema==4.26.0 rfc3339-validator==0.1.4
    python_packages supysonic==0.8.1 waitress==3.1.1
    node_packages subsonic-api@3.3.1
}

# The oldest release that builds Jam, and the one whose lints and formatting the tree satisfies. Newer ones only warn.
checked_rust=1.100
is_checked_rust() { [[ $(rustc --version) = "rustc $checked_rust."* ]]; }

need_rust() {
    command -v cargo >/dev/null || PATH=$PATH:${CARGO_HOME:-$HOME/.cargo}/bin
    command -v cargo >/dev/null || die "Rust is missing; see https://rustup.rs"
    local found
    found=$(rustc --version | cut -d' ' -f2)
    printf '%s\n' "$checked_rust" "$found" | sort -CV ||
        die "Rust $found is too old, because Jam needs $checked_rust; run: rustup update stable"
    # The scripts look for programs there, whatever `build.target-dir` the user has configured. CARGO_TARGET_DIR overrides both.
    export CARGO_BUILD_TARGET_DIR=$PWD/target
    # `--version` names it. Only the programs themselves are built again when it changes, not their libraries.
    JAM_COMMIT=$(commit)
    export JAM_COMMIT
    clippy=(cargo clippy --locked --workspace --all-targets --)
    if is_checked_rust; then
        clippy+=(-D warnings)
    else
        clippy+=(--cap-lints warn)
        # It turns lints that deny into warnings. Unlike RUSTFLAGS, a wrapper shares the dependencies with plain cargo commands.
        export RUSTC_WORKSPACE_WRAPPER=$PWD/scripts/test.d/compile-and-lint
    fi
}

# need_standard_library TRIPLE: for a build for another system.
need_standard_library() {
    [ -d "$(rustc --print target-libdir --target "$1")" ] || rustup target add "$1" >&2 ||
        die "could not install Rust's standard library for $1; that needs rustup and its downloads"
}

# Makes cargo use the debug build that the first party, the demo and the tests share.
need_debug_build() {
    need_rust
    local debug=${CARGO_TARGET_DIR:-target}/debug
    debug=$(mkdir -p "$debug" && cd "$debug" && pwd)
    export RUSTC_WORKSPACE_WRAPPER=$PWD/scripts/test.d/compile-and-lint CARGO_INCREMENTAL=0
    # An incremental build is faster after an edit, but slower in a fresh clone.
    export JAM_INCREMENTAL_DIR=${JAM_INCREMENTAL_DIR-$debug/incremental}
    . scripts/test.d/dependency-cache.sh
    restore_dependencies "$debug"
    # Cargo takes a file for unchanged if `cp -p`, rsync or tar has given it an old modification time.
    local seen=$debug/sources-seen
    [ ! -f "$seen" ] || find chaos client cluster proto -name target -prune -o -type f -cnewer "$seen" ! -newer "$seen" -exec touch {} +
    touch "$seen"
}

check_clippy() {
    is_checked_rust || not_run "Rust lints as errors" "needs Rust $checked_rust"
    "${clippy[@]}"
}

check_format() {
    ! cargo fmt --all --check || return 0
    ! is_checked_rust || die "the formatting is off; run scripts/fix"
    not_run "Rust formatting differences as errors" "needs Rust $checked_rust"
}

# build [PROGRAM...]: jam, jamd and these programs, into target/debug. Every script selects the whole workspace: another
# selection gives the dependencies other features, and cargo builds them again.
build() {
    local programs=(jam jamd "$@")
    need_debug_build
    need_build_packages
    note "building ${programs[*]} (the first time takes 6 to 20 minutes on two cores)"
    cargo build --locked --workspace "${programs[@]/#/--bin=}" >&2
    bin=${CARGO_TARGET_DIR:-$PWD/target}/debug
    PATH=$bin:$PATH
}
