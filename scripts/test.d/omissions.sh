# What scripts/test did not run, and why.
# shellcheck shell=bash disable=SC2154

# omitted_stages WHY STAGE...: those of these stages that did not run.
omitted_stages() {
    local stage unreached='' unselected=''
    for stage in "${@:2}"; do
        if has_finished "$stage"; then continue; fi
        if [[ " ${stages[*]:?} " = *" $stage "* ]]; then unreached+=" $stage"; else unselected+=" $stage"; fi
    done
    [ -z "$unreached" ] || say "stages$unreached: the run ended early"
    [ -z "$unselected" ] || say "stages$unselected: $1"
}

# nextest does not report why a test is ignored, so this reads the attributes. `ingest_one` is a child process of other tests.
ignored_tests() {
    grep -rhA3 --include='*.rs' --exclude-dir=target '^ *#\[ignore' chaos client cluster proto | awk -F'"' '
        /#\[ignore/ { reason = $2; next }
        reason && sub(/.*fn /, "") { sub(/\(.*/, ""); if ($0 != "ingest_one") print "  " $0 ": " reason; reason = "" }' | sort
}

omissions() {
    omitted_stages "not selected" "${first_tier[@]:?}"
    # The first stage of the other tiers is the build.
    omitted_stages "run them with --system" "${system_tier[@]:1}"
    omitted_stages "run them with --realtime" "${realtime_tier[@]:1}"
    omitted_stages "slow, so left to --full" "${only_full[@]:?}"
    if ! has_finished ignored && { has_finished unit || has_finished compute || has_finished processes || has_finished realtime; }; then
        say "tests of the stage ignored:"
        ignored_tests
    fi
    find "${logs:?}" -name '*.not-run' -exec cat {} + | sort -u
}

list_omissions() {
    local omitted
    omitted=$(omissions | sed 's/^/  /')
    printf '\nNot run:\n%s\n' "${omitted:-  nothing}"
}
