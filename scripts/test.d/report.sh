# The end of the output of scripts/test.
# shellcheck shell=bash
. scripts/test.d/omissions.sh

finished_stages() { cat "${logs:?}/order" 2>/dev/null || true; }

failed_stages() {
    local stage failed=()
    for stage in $(finished_stages); do ! has_failed "$stage" || failed+=("$stage"); done
    say "${failed[*]}"
}

# test_times STAGE: the seconds, the stage and the name of each test, from the lines of cargo-nextest and of node --test.
test_times() {
    sed -nE -e 's/\x1b\[[0-9;]*m//g' \
        -e 's/^ *(PASS|FAIL|LEAK|TIMEOUT) \[ *([0-9.]+)s\] (\([^)]*\) )?(.*)/\2\t\4/p' \
        -e 's/^ *(✔|✖) (.*) \(([0-9.]+)ms\)$/\3e-3\t\2/p' "$logs/$1.log" |
        awk -F'\t' -v stage="$1" '!seen[$0]++ { printf "%6.1f s  %-10s %s\n", $1, stage, $2 }'
}

list_slowest_tests() {
    local stage slowest
    slowest=$(for stage in $(finished_stages); do test_times "$stage"; done | LC_ALL=C sort -rn | sed -n 1,10p)
    [ -z "$slowest" ] || printf '\nSlowest tests:\n%s\n' "$slowest"
}

report() {
    local stage failed
    failed=$(failed_stages)
    # A CI service may keep only the end of the output.
    for stage in ${CI:+$failed}; do
        note "=== the end of $stage"
        tail -n 60 "$logs/$stage.log" | cut -c -300
    done
    say
    for stage in $(finished_stages); do cat "$logs/$stage.result"; done
    row total "$SECONDS" ""
    list_slowest_tests
    has_finished only || list_omissions
    [ -z "$failed" ] || note "failed: $failed"
}
