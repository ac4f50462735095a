# The end of the output of scripts/test.
# shellcheck shell=bash
. scripts/test.d/omissions.sh

finished_stages() { cat "${logs:?}/order" 2>/dev/null || true; }

# stages_where TEST: the finished stages for which this function succeeds.
stages_where() {
    local stage found=()
    for stage in $(finished_stages); do ! "$1" "$stage" || found+=("$stage"); done
    say "${found[*]}"
}

# test_times STAGE: the seconds, the stage and the name of each test, from the lines of cargo-nextest and of node --test.
test_times() {
    sed -nE -e 's/\x1b\[[0-9;]*m//g' \
        -e 's/^ *(PASS|FAIL|LEAK|TIMEOUT) \[ *([0-9.]+)s\] (\([^)]*\) )?(.*)/\2\t\4/p' \
        -e 's/^ *(✔|✖) (.*) \(([0-9.]+)ms\)$/\3e-3\t\2/p' "$logs/$1.log" |
        awk -F'\t' -v stage="$1" '!seen[$0]++ { printf "%6.1f s  %-12s %s\n", $1, stage, $2 }'
}

list_slowest_tests() {
    local stage slowest
    slowest=$(for stage in $(finished_stages); do test_times "$stage"; done | LC_ALL=C sort -rn | sed -n 1,10p)
    [ -z "$slowest" ] || printf '\nSlowest tests:\n%s\n' "$slowest"
}

# failure_excerpt STAGE: the first failure that the stage has printed or, if none is found, the end of its output.
failure_excerpt() {
    local first='^✖ failing tests:|^(FAIL|ERROR): |panicked at '
    sed -E 's/\x1b\[[0-9;]*m//g' "$logs/$1.log" >"$logs/plain"
    { grep -E -m 1 -A 24 "$first" "$logs/plain" || tail -n 40 "$logs/plain"; } | cut -c -300
    sed -nE 's/^ *(FAIL|TIMEOUT|SIG[A-Z]+) \[[^]]*\] (\([^)]*\) )?(.*)/failed: \3/p; s/^ *✖ (.*) \([0-9.]+ms\)$/failed: \1/p' "$logs/plain" |
        awk '!seen[$0]++ && ++count <= 10'
}

report() {
    local stage failed
    failed=$(stages_where has_failed)
    say
    for stage in $(finished_stages); do cat "$logs/$stage.result"; done
    row total "$SECONDS" ""
    list_slowest_tests
    has_finished only || list_omissions
    # A CI service may keep only the end of the output.
    for stage in ${CI:+$failed}; do
        note "=== what failed in $stage"
        failure_excerpt "$stage"
    done
    [ -z "$failed" ] || note "failed: $failed"
}
