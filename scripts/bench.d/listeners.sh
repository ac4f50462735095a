# What listeners cost the nodes.
# shellcheck shell=bash disable=SC2154

benchmark listeners "node CPU and memory for each of 500 to 5,000 listeners, and the skew of two; try --edges 2" --listeners 20 --secs 2
bench_listeners() {
    programs jam-chaos
    watched "$bin/jam-chaos" bench listeners "$@"
}
