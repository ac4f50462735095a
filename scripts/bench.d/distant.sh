# The benchmark of nodes that are far apart.
# shellcheck shell=bash disable=SC2154

benchmark distant "edits, a handover and a failover with 0 to 300 ms between the nodes; what a listener hears" --rtt-ms 30,30,30
bench_distant() {
    programs jam-chaos
    watched "$bin/jam-chaos" bench distant "$@"
}
