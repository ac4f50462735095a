# scripts/test --only: builds and runs the tests of some files, and no other test executable.
# shellcheck shell=bash

rust_files=() page_files=() browser_files=()

# The files that have tests. A story is a text file, and sim_repeats has a harness of its own.
test_files() {
    local folders=({chaos,client,cluster,proto}/tests {chaos,client,cluster,proto}/*/tests)
    grep -rslE --include='*.rs' --include='*.test.js' '#\[(tokio::)?test|node:test' "${folders[@]}" || true
    printf '%s\n' proto/tests/stories/*.txt chaos/tests/sim_repeats.rs
}

# select_tests TEXT...: finds the test files whose paths contain one of these texts.
select_tests() {
    local text file found
    for text in "$@"; do
        text=${text#"$PWD"/}
        found=$(test_files | sort -u | grep -F -- "${text#./}") ||
            usage_error "no file in a folder \`tests\` has tests and '$text' in its path; unit tests in \`src\` run with --quick"
        for file in $found; do
            case $file in
            *.rs) expect_declared "$file"; rust_files+=("$file") ;;
            *.txt) rust_files+=(proto/tests/stories.rs) ;;
            client/web/tests/page/*) page_files+=("$file") ;;
            *) browser_files+=("$file") ;;
            esac
        done
    done
}

# expect_declared FILE: without its `mod` line, a file's tests would be left out in silence.
expect_declared() {
    local module folder
    module=$(basename "$1" .rs)
    folder=$(dirname "$1")
    [[ $module != main && $module != mod && $folder != */tests ]] || return 0
    grep -qsE "mod $module;" "$folder.rs" "$folder/main.rs" "$folder/mod.rs" ||
        die "$1 is not compiled; add \`mod $module;\` to its parent module"
}

# executable_of FILE: `nodes` for cluster/tests/nodes/playlists/import.rs.
executable_of() {
    local below=${1#*/tests/}
    below=${below%.rs}
    say "${below%%/*}"
}

# filter_of FILE: cargo-nextest's filter for the tests of this file, and of the modules below it.
filter_of() {
    local executable module
    executable=$(executable_of "$1")
    module=${1#*/tests/"$executable"}
    module=${module%.rs}
    module=${module#/}
    case $module in
    '' | main | mod) say "binary(=$executable)" ;;
    *) say "binary(=$executable) & test(/^${module//\//::}::/)" ;;
    esac
}

run_rust_files() {
    local file executable targets=() programs=() filter='none()' options=(--test-threads $((2 * $(nproc))))
    for file in "${rust_files[@]}"; do filter+=" | $(filter_of "$file")"; done
    for executable in $(for file in "${rust_files[@]}"; do executable_of "$file"; done | sort -u); do
        targets+=(--test "$executable")
        # Cargo builds only the programs of a test's own package.
        case $executable in
        nodes | commands) prepare processes; programs+=(--bin jam --bin jamd) ;;
        system) prepare processes; programs+=(--bins) ;;
        browser | failover | sound) prepare realtime; programs+=(--bins); options=(--online --test-threads 1) ;;
        command_lines) prepare unit; programs+=(--bins) ;;
        *) prepare unit ;;
        esac
    done
    # `-p` would select other features and rebuild the dependencies.
    cargo build --locked --workspace "${targets[@]}" "${programs[@]}"
    local executables=${logs:?}/tests.json
    cargo nextest list --locked --workspace "${targets[@]}" --list-type binaries-only --message-format json >"$executables"
    tests "${options[@]}" -E "$filter"
}

run_browser_files() {
    prepare app
    cargo build --locked --workspace --bin jam --bin jamd
    suites 1 "${browser_files[@]}"
}

stage_only() {
    [ ${#page_files[@]} -eq 0 ] || { prepare page; page_tests "${page_files[@]}"; }
    [ ${#rust_files[@]} -eq 0 ] || run_rust_files
    [ ${#browser_files[@]} -eq 0 ] || run_browser_files
}
