"""sync.py --card PLUGIN --bin DIR [--rows steady,late,…] [--secs S] [--runs N] [--out DIR]: how far apart three players sound, of Jam and
of Snapcast in turn, as a Markdown table.

The players play on ALSA's default device: a sound card in software that records what it gets and when it
sounded. jam-ear finds the song positions in the recordings. A figure is of the worst
pair in each quarter of a second. --out gets figures.json, a plot of each row, and what each run left.
Needs: snapserver, snapclient, a python3 with numpy to run it, and release builds of jamd, jam and jam-ear in --bin.
"""
import argparse, dataclasses, json, os, shlex, shutil, signal, statistics, sys, tempfile, time

from players import Jam, Snapcast, quiet, stop
import cards
import heard
import skew
import skewplot
import stalls
import watched

EVENT_SECS = 20
PAUSED_SECS = 2
# From then on a player that was stopped is judged like the others; how soon it is back is a figure of its own.
AFTER_PAUSE_SECS = 3
RESTART_SECS = 3
WINDOW_SECS, HOP_SECS = skew.WINDOW_NS / 1e9, skew.HOP_NS / 1e9
HANDLED = (signal.SIGINT, signal.SIGTERM)


@dataclasses.dataclass
class Row:
    title: str
    # What comes earlier, counted from when all players are heard, is not judged.
    settle_secs: float = 10
    # What happens at EVENT_SECS.
    mark: str = ""
    ppm: tuple = (0, 0, 0)
    delays: tuple = (0, 0.4, 0.8)
    signals: tuple = ()
    # What happens to the servers: after how many seconds, and what.
    steps: tuple = ()
    is_long: bool = False
    # As lag.py names it.
    poor_path: str = ""
    # The 99th percentile is also told from these seconds on.
    early_secs: tuple = ()
    # Players that do not take the poor path.
    near: int = 0
    loops: int = 0


ROWS = {
    "steady": Row("steady", is_long=True),
    "late": Row("one joins late", settle_secs=3, mark="the third starts", delays=(0, 0.4, EVENT_SECS)),
    "pause": Row("one stopped for 2 s", mark="SIGSTOP for 2 s", signals=((EVENT_SECS, "STOP", 3), (EVENT_SECS + PAUSED_SECS, "CONT", 3))),
    "failover": Row("kill -9 of the leader", mark="kill -9", steps=((EVENT_SECS, "kill_one"), (EVENT_SECS, "mend"))),
    "restart": Row("kill -9 of all servers", mark="kill -9", steps=((EVENT_SECS, "kill_all"), (EVENT_SECS + RESTART_SECS, "mend"))),
    "ppm": Row("clocks +80, −80, 0 ppm", settle_secs=20, ppm=(80, -80, 0), is_long=True),
    "jitter": Row("20 ± 10 ms, 1 % stalls", settle_secs=40, poor_path="jitter", early_secs=(5, 10)),
    "wifi": Row("bursts of 2 to 80 ms", poor_path="wifi"),
    "unequal": Row("one is 5 ms up, 40 ms down", poor_path="unequal", near=2),
    "load": Row("beside 3 busy loops", loops=3),
}


def schedule(row: Row, system: Jam | Snapcast, secs: int) -> list[tuple[float, str, int]]:
    """After how many seconds what happens to which player; 0 is the servers."""
    plan = [(at, "START", k) for k, at in enumerate(row.delays, 1)] + [*row.signals, (secs, "END", 0)]
    for at, what in row.steps:
        late_secs = system.mended_after_secs if what == "mend" and row.steps[0][1] == "kill_one" else 0
        plan.append((at + late_secs, what, 0))
    return sorted(plan)


def measure(row, system, secs, options, work):
    """Plays one row to one system, in `work`. Returns the schedule, with the instants at which it happened."""
    players, loops, events = {}, [], []
    try:
        near, far = system.serve(row.poor_path)
        for _ in range(row.loops):
            loops.append(quiet(["sh", "-c", "while :; do :; done"]))
        began = time.monotonic()
        for at, what, k in schedule(row, system, secs):
            time.sleep(max(0, began + at - time.monotonic()))
            events.append((time.monotonic_ns(), what, k))
            if what == "START":
                command = shlex.split((near if k <= row.near else far).replace("{k}", str(k)))
                with open(f"{work}/p{k}.log", "wb") as log:
                    players[k] = quiet(command, log, cards.environment(options.card, f"{work}/p{k}", row.ppm[k - 1]))
            elif k:
                players[k].send_signal(signal.Signals[f"SIG{what}"])
            elif what != "END":
                getattr(system, what)()
    finally:
        for process in [*loops, *players.values()]:
            process.send_signal(signal.SIGCONT)
            stop(process)
        system.close()
    return events


def phases(base: str, song: str, options: argparse.Namespace) -> skew.Phases:
    if not os.path.exists(f"{base}.s16"):
        raise SystemExit(f"sync: a player did not open its card: {open(f'{base}.log').read()[-2000:]}")
    runs = [(at, rate, samples.tobytes()) for at, rate, samples in heard.runs(base)[0]]
    with tempfile.TemporaryDirectory() as folder:
        return skew.phases(f"{options.bin}/jam-ear", song, runs, folder)


def judge(row, system, work, events, song, options):
    """The figures of one run, and its curve: (seconds from the start, µs or None)."""
    begun_ns, end_ns = events[0][0], events[-1][0]
    # The last half second is left out, since the players stop one after the other.
    last_ns = end_ns - 500_000_000
    players = {name: phases(f"{work}/{name}", song, options) for name in ("p1", "p2", "p3")}
    windows = skew.windows(players, last_ns)
    with open(f"{work}/windows.json", "w") as file:
        json.dump(windows, file)
    spreads = heard.spreads(windows, 3)
    if not any(us is not None for _, us in spreads):
        return {}, []
    heard_ns = spreads[0][0] - WINDOW_SECS / 2 * 1e9
    from_ns = heard_ns + row.settle_secs * 1e9
    signals = {what: at for at, what, _ in events}
    half_ns = WINDOW_SECS / 2 * 1e9
    out_ns, in_ns = (signals["STOP"], signals["CONT"] + AFTER_PAUSE_SECS * 1e9) if row.signals else (0, 0)
    judged = [(at, found) for at, found in windows if at - half_ns >= from_ns and not out_ns - half_ns < at < in_ns + half_ns]
    worst = [us for _, us in heard.spreads(judged, 3)]
    together = [us for us in worst if us is not None]
    if not together:
        return {}, []
    pauses = watched.stalls_between(from_ns - stalls.AFTER_PAUSE_NS, end_ns)
    result = {
        "stalls": pauses,
        "spread": heard.figures(together),
        "pairs": {pair: heard.figures([found[pair] for _, found in judged if pair in found]) for pair in ("p1-p2", "p1-p3", "p2-p3")},
        "apart_secs": (len(worst) - len(together)) * HOP_SECS,
        "players": [player(f"{work}/p{k}", from_ns, end_ns, stalls.excuses(pauses or [])) for k in (1, 2, 3)],
        "counted": system.counted(),
    }
    for secs in row.early_secs:
        early = [us for at, us in spreads if us is not None and at - half_ns >= heard_ns + secs * 1e9]
        result.setdefault("early_p99_us", {})[secs] = heard.figures(early)["p99_us"]
    if row.signals:
        result["players"][2].pop("longest_gap_ms")
        result["back_within_100_us_secs"] = skew.back_within_100_us(players["p3"], [players["p1"], players["p2"]], signals["CONT"], last_ns)
    if row is ROWS["late"]:
        started_ns = next(at for at, what, k in events if (what, k) == ("START", 3))
        result["heard_after_secs"] = (result["players"][2]["heard_ns"] - started_ns) / 1e9
        first = [us for at, us in spreads if at + half_ns <= heard_ns + 1e9]
        result["first_second_max_us"] = None if None in first else max(first)
    if row.steps and system.keeps_place:
        result["phase"] = phase(players, signals[row.steps[0][1]], last_ns)
    return result, [((at - begun_ns) / 1e9, us) for at, us in spreads]


def player(base, from_ns, end_ns, excuses):
    found, dry_ns = heard.runs(base)
    stretches = heard.sounding(found)
    # In its last moments the players are being stopped.
    end_ns -= 2e8
    gap_ms = heard.longest_gap_ms(stretches, from_ns, end_ns)
    dry_ns = [at for at in dry_ns if from_ns <= at < end_ns]
    outside_stalls = {
        "longest_gap_ms": heard.longest_gap_ms(stalls.merged(stretches + excuses), from_ns, end_ns),
        "underruns": sum(not any(begin <= at <= end for begin, end in excuses) for at in dry_ns),
    }
    return {"heard_ns": stretches[0][0], "longest_gap_ms": gap_ms, "underruns": len(dry_ns), "outside_stalls": outside_stalls}


def phase(players, at_ns, end_ns):
    """How far each player's place in the song moved, of which the others know nothing if they moved as well."""
    instants = set().union(*players.values())
    perfect = dict.fromkeys(instants, statistics.median(players["p1"].values()))
    return heard.phase_changes(skew.windows({"p0": perfect, **players}, end_ns), at_ns)


def number(x):
    return f"{x:.0f}" if x >= 100 else f"{x:.3g}"


def medians(results, *path):
    """The median of one figure over the runs, with the lowest and highest if there are more; and the median alone."""
    values = [result[path[0]] if len(path) == 1 else result[path[0]][path[1]] for result in results if result.get(path[0]) is not None]
    if not values:
        return "—", None
    median = statistics.median(values)
    ranged = f" [{number(min(values))}–{number(max(values))}]" if len(values) > 1 else ""
    return number(median) + ranged, median


def longest_gap_ms(results):
    return max((player.get("longest_gap_ms", 0) for result in results for player in result.get("players", ())), default=0)


def stall_remarks(results):
    """The machine's own stalls in these runs, and the faults that they do not explain."""
    is_watched = all(result["stalls"] is not None for result in results)
    pauses = [pause for result in results for pause in result["stalls"]] if is_watched else None
    yield f"the machine's stalls: {stalls.describe(pauses)}"
    if pauses:
        players = [player["outside_stalls"] for result in results for player in result["players"] if "longest_gap_ms" in player]
        gap_ms = max(player["longest_gap_ms"] for player in players)
        gap = f"longest gap {number(gap_ms)} ms" if gap_ms else "no gap"
        yield f"outside them: {sum(player['underruns'] for player in players)} underruns, {gap}"


def remarks(results):
    """What else is to be said of a row's runs of one system: the worst of them."""
    if not results:
        return
    silent = sum("spread" not in result for result in results)
    if silent:
        yield f"nothing heard together in {silent} of {len(results)} runs"
    results = [result for result in results if "spread" in result]
    if any("heard_after_secs" in result for result in results):
        yield f"heard after {max(result['heard_after_secs'] for result in results):.2f} s"
        first = [result["first_second_max_us"] for result in results]
        yield "not in step in the first second" if None in first else f"first second ≤ {number(max(first))} µs"
    if any("back_within_100_us_secs" in result for result in results):
        back = [result["back_within_100_us_secs"] for result in results]
        yield "not back within 0.1 ms" if None in back else f"back within 0.1 ms in {max(back):.2f} s"
    for secs in results[0].get("early_p99_us", ()) if results else ():
        yield f"p99 after {secs} s: {medians(results, 'early_p99_us', secs)[0]}"
    bounds = [player["bound_ns"] for result in results for player in result["counted"]]
    if bounds:
        yield f"stated bound {number(max(bounds) / 1e3)} µs"
    moved = [change["max_us"] for result in results for change in result.get("phase", {}).values()]
    if moved:
        yield f"phase change ≤ {number(max(moved))} µs"
    # Whoever is stopped runs dry.
    dry = sum(player["underruns"] for result in results for player in result["players"] if "longest_gap_ms" in player)
    if dry:
        yield f"{dry} underruns"
    gap_ms = longest_gap_ms(results)
    yield f"longest gap {number(gap_ms)} ms" if gap_ms else "no gap"
    apart = max((result["apart_secs"] for result in results), default=0)
    if apart:
        yield f"not together for {number(apart)} s"
    if results:
        yield from stall_remarks(results)


def table(figures, secs):
    yield "| row | Jam: median / p99 / max, µs | Snapcast: median / p99 / max, µs | p99: Snapcast / Jam | Jam besides | Snapcast besides |"
    yield "| --- | --- | --- | --- | --- | --- |"
    for name, by_system in figures.items():
        cells, p99, notes = [], {}, []
        for system, results in by_system.items():
            spreads = [result["spread"] for result in results if "spread" in result]
            median, (p99_words, p99[system]), most = (medians(spreads, f"{what}_us") for what in ("median", "p99", "max"))
            cells.append(f"{median[0]} / {p99_words} / {most[0]}")
            notes.append("; ".join(remarks(results)))
        ratio = number(p99["snapcast"] / p99["jam"]) if p99["jam"] and p99["snapcast"] else ""
        title = f"{ROWS[name].title}: {secs[name]} s, after {ROWS[name].settle_secs:g} s"
        yield f"| {title} | {cells[0]} | {cells[1]} | {ratio} | {notes[0]} | {notes[1]} |"


def keep(work, system, out):
    """What a run left, but for the sound."""
    os.makedirs(out, exist_ok=True)
    for name in os.listdir(work):
        if name.endswith((".log", ".json")):
            shutil.copy(f"{work}/{name}", out)
    for trace in system.left_over():
        shutil.copy(trace, out)


def arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--card", required=True, help="the card's library")
    parser.add_argument("--bin", default="target/release")
    parser.add_argument("--rows", default=",".join(ROWS), help="of " + ", ".join(ROWS))
    parser.add_argument("--secs", type=int, default=300, help="how long the steady rows last, of which ppm is one (300)")
    parser.add_argument("--brief-secs", type=int, default=90, help="how long the others last, from 40 on (90)")
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--snapcast-runs", type=int, help="how many of the runs Snapcast takes part in (all)")
    parser.add_argument("--out", default="target/bench/sync")
    options = parser.parse_args()
    options.rows = options.rows.split(",")
    if set(options.rows) - set(ROWS):
        parser.error(f"--rows: of {', '.join(ROWS)}")
    for name in options.rows:
        row = ROWS[name]
        least = max(row.settle_secs + 10, 2 * EVENT_SECS if row.mark else 0)
        if (options.secs if row.is_long else options.brief_secs) < least:
            parser.error(f"the row {name} lasts {least} s at least")
    return options


def leave(number, _frame):
    for handled in HANDLED:
        signal.signal(handled, signal.SIG_IGN)
    raise SystemExit(128 + number)


def main():
    options = arguments()
    for handled in HANDLED:
        signal.signal(handled, leave)
    secs = {name: options.secs if ROWS[name].is_long else options.brief_secs for name in options.rows}
    figures, curves = {name: {"jam": [], "snapcast": []} for name in options.rows}, {}
    # The cards write in the players' own sound threads: into memory, where there is such a folder.
    memory = "/dev/shm" if os.path.isdir("/dev/shm") else None
    with tempfile.TemporaryDirectory(prefix="sync-") as folder, tempfile.TemporaryDirectory(prefix="sync-", dir=memory) as recordings:
        os.environ["TMPDIR"] = folder
        raw = f"{folder}/song.raw"
        heard.write_song(raw, max(secs.values()) + 60)
        systems = {}
        for name, system in (("jam", Jam), ("snapcast", Snapcast)):
            os.mkdir(f"{folder}/{name}")
            systems[name] = system(options, f"{folder}/{name}", raw)
        for run in range(options.runs):
            for name in options.rows:
                for system in systems if options.snapcast_runs is None or run < options.snapcast_runs else ["jam"]:
                    work = f"{recordings}/{name}-{system}-{run + 1}"
                    os.mkdir(work)
                    events = measure(ROWS[name], systems[system], secs[name], options, work)
                    result, curve = judge(ROWS[name], systems[system], work, events, systems["jam"].song, options)
                    figures[name][system].append(result)
                    curves.setdefault(name, {}).setdefault(system, curve)
                    keep(work, systems[system], f"{options.out}/{name}-{system}-{run + 1}")
                    shutil.rmtree(work)
                    print(name, system, run + 1, result.get("spread"), *remarks([result]), file=sys.stderr, sep="; ", flush=True)
    os.makedirs(options.out, exist_ok=True)
    with open(f"{options.out}/figures.json", "w") as file:
        json.dump(figures, file, indent=1)
    for name, by_system in curves.items():
        # The curves are those of the first run.
        gaps_ms = {system: longest_gap_ms(figures[name][system][:1]) for system in by_system}
        with open(f"{options.out}/{name}.svg", "w") as file:
            file.write(skewplot.plot(ROWS[name].title, by_system, EVENT_SECS, ROWS[name].mark, gaps_ms))
    print("\n".join(table(figures, secs)))
    if any(results and not any(results) for by_system in figures.values() for results in by_system.values()):
        raise SystemExit(f"sync: some players were never heard together; see their logs in {options.out}")


main()
