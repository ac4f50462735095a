# Runs one stage. Its output, its result and what it left out go into files in $logs, so that another process can run it too.
# shellcheck shell=bash

row() { printf '%-14s %3d:%02d  %s\n' "$1" $(($2 / 60)) $(($2 % 60)) "$3"; }

has_finished() { [ -f "${logs:?}/$1.result" ]; }
has_failed() { grep -qs FAILED "$logs/$1.result"; }

# run_stage STAGE [REMARK]: a failure is recorded, so that one run shows all failures.
run_stage() {
    local began=$SECONDS result=ok status omitted
    export NOT_RUN_LOG=$logs/$1.not-run
    : >"$NOT_RUN_LOG"
    note "=== $1"
    # Inside an `if` or before `||`, bash would ignore `set -e` in the stage.
    set +e
    (set -e; exec &> >(tee "$logs/$1.log"); prepare "$1"; "stage_${1//-/_}")
    status=$?
    set -e
    omitted=$(wc -l <"$NOT_RUN_LOG")
    [ "$omitted" -eq 0 ] || result="ok, but $omitted not run"
    [ "$status" -eq 0 ] || result=FAILED
    row "$1" $((SECONDS - began)) "$result${2:+, $2}" >"$logs/$1.result"
    say "$1" >>"$logs/order"
    note "=== $(cat "$logs/$1.result")"
}
