# Runs one stage. Its output, its result and what it left out go into files in $logs.
# shellcheck shell=bash

row() { printf '%-14s %3d:%02d  %s\n' "$1" $(($2 / 60)) $(($2 % 60)) "$3"; }

has_finished() { [ -f "${logs:?}/$1.result" ]; }
has_failed() { grep -qs FAILED "$logs/$1.result"; }
was_too_busy() { grep -qs 'TOO BUSY' "$logs/$1.result"; }

# Whether witness.py has put every failure of this stage down to the machine.
are_all_failures_busy() { compgen -G "$WITNESS_DIR/*.busy" >/dev/null && ! compgen -G "$WITNESS_DIR/*.failed" >/dev/null; }

# run_stage STAGE: a failure is recorded, so that one run shows all failures.
run_stage() {
    local began=$SECONDS result=ok status omitted
    export NOT_RUN_LOG=$logs/$1.not-run WITNESS_DIR=$logs/$1.witness
    : >"$NOT_RUN_LOG"
    mkdir -p "$WITNESS_DIR"
    note "=== $1"

    # Inside an `if` or before `||`, bash would ignore `set -e` in the stage.
    set +e
    (set -e; exec &> >(tee "$logs/$1.log"); need_tools "$1"; "stage_${1//-/_}")
    status=$?
    set -e

    omitted=$(wc -l <"$NOT_RUN_LOG")
    [ "$omitted" -eq 0 ] || result="ok, but $omitted not run"
    if [ "$status" -ne 0 ]; then
        if are_all_failures_busy; then result='TOO BUSY to tell'; else result=FAILED; fi
    fi
    row "$1" $((SECONDS - began)) "$result" >"$logs/$1.result"
    say "$1" >>"$logs/order"
    note "=== $(cat "$logs/$1.result")"
}
