# The cost of presence at the leader.
# shellcheck shell=bash disable=SC2154

benchmark summaries "the leader's CPU and memory with summaries for a million listeners" --listeners 1000 --edges 2 --secs 1
bench_summaries() {
    programs jam-chaos
    "$bin/jam-chaos" bench summaries "$@"
}
