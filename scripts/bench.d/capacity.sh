# Benchmarks behind docs/reference/benchmarks.md.
# shellcheck shell=bash disable=SC2154

benchmark snapshot "pauses while 100,000 rooms are saved under 2,000 writes/s; the size of a room, a guest and a song" \
    --rooms 200 --guests 50 --rate 100 --secs 1 -- --election-ms=400..700 --renditions=24
bench_snapshot() {
    programs jam-chaos
    "$bin/jam-chaos" bench snapshot "$@"
}

benchmark edges "the leader's CPU per write with up to eight edges" --edges 1 --rate 100 --secs 1
bench_edges() {
    programs jam-chaos
    "$bin/jam-chaos" bench edges "$@"
}
