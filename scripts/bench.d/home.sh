# Benchmarks of a lone node at home.
# shellcheck shell=bash disable=SC2154

benchmark home "100,000 realistic songs in 512 MB: scan, search, a new album, play, snapshot and restart (--songs N)" --songs 200
bench_home() {
    programs
    run_python home "$@"
}

benchmark scan "only the scans of library: 28,352 songs beside mpd ([DATA] --sizes SONGS...)" --sizes=200
bench_scan() {
    peer mpd mpd
    programs
    run_python library --only-scans --sizes=28352 "$@"
}

benchmark guests "a node's CPU and memory for each of 200 web guests, with TLS, logins, probes and audio" --guests 5 --secs 2
bench_guests() {
    install ffmpeg
    programs
    ulimit -n hard
    run_python guests "$@"
}

benchmark paused "bytes and flushes that reach the disk of a paused jam host in ten minutes; needs root" --settle-secs 0 --secs 3
bench_paused() {
    install ffmpeg e2fsprogs
    programs
    run_python paused "$@"
}

benchmark party "gaps of jam host and ten pages while 5,000 real-sized songs are scanned (28 GB; --keep DIR), in the profile dev" --songs 40 --song-secs 30 --pages 2 --secs 1
bench_party() {
    install chromium ffmpeg iproute2 planetblupi-music-ogg python3
    need_puppeteer
    if [ -z "${JAM_BIN:-}" ]; then
        build
        JAM_BIN=$bin
    fi
    programs
    JAM_BIN=$bin watched scripts/test.d/isolate --online node client/web/tests/app/party-bench.js --dir "$out" "$@"
}
