# Benchmarks of how the web app loads.
# shellcheck shell=bash disable=SC2154

benchmark visit "from a guest's link to sound, and an account's Home, on a first and a return visit (--kbps N, --rtt-ms N); --beside DIR" --song-secs 20 --albums 2 --kbps 10000 --rtt-ms 10
bench_visit() {
    local build
    install chromium ffmpeg
    need_puppeteer
    programs
    for build in "$bin" "${builds[@]}"; do
        printf '%s\n\n' "$("$build/jamd" --version)"
        JAM_BIN=$build node client/web/tests/app/visit-bench.js ${runs:+"--runs=$runs"} "$@"
    done
}
