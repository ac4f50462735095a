"""What people do by the manual, and what Jam tells them to do. The steps are made of these."""

from functools import partial

from belongings import CLUSTER_PODCAST
from computer import Machine, Power, Row
from family import Household, Playlist
from faults import Fault, Kind, NotYet, eventually
from phone import secret_of
from promises import check_last_backup, check_person

PLAYLISTS_MAX = 2


class QuorumLost(Exception):
    """The voters that the party waits for have lost their disks."""


def edit_playlist(house: Household, machine: Machine) -> None:
    person = house.people[machine.owner]
    if not person.playlists or house.chance(0.3):
        name_playlist(house, machine)
        return

    playlist = house.random.choice(person.playlists)
    if house.chance(0.15):
        machine.jam("playlist", "delete", playlist.id, kind=Kind.DATA)
        person.playlists.remove(playlist)
        return

    song = house.random.choice(house.random.choice(list(house.people.values())).folders).name
    machine.jam("playlist", "add", playlist.id, song, kind=Kind.DATA)
    playlist.songs.append(song)


def name_playlist(house: Household, machine: Machine) -> str:
    """Creates or renames a playlist, and returns its title, which no earlier state has."""
    playlists = house.people[machine.owner].playlists
    title = f"Mixtape {next(house.numbers):03}"
    if len(playlists) < PLAYLISTS_MAX:
        created = machine.jam("playlist", "create", title, kind=Kind.DATA)[0]
        playlists.append(Playlist(created["id"], title, []))
    else:
        machine.jam("playlist", "rename", playlists[0].id, title, kind=Kind.DATA)
        playlists[0].title = title
    return title


def toggle_subscription(house: Household, machine: Machine) -> None:
    """The terminal subscribes and keeps the URL. It does not learn that the phone has unsubscribed."""
    person = house.people[machine.owner]
    if person.is_subscribed:
        assert person.phone
        eventually(partial(person.phone.unsubscribe, machine, CLUSTER_PODCAST.title))
    else:
        machine.jam("podcast", "subscribe", CLUSTER_PODCAST.url, kind=Kind.DATA)
    person.is_subscribed = not person.is_subscribed
    house.tell(f"  {person.name} {'subscribes' if person.is_subscribed else 'unsubscribes'}")


def renew_api_token(house: Household, machine: Machine) -> None:
    person = house.people[machine.owner]
    if person.api_token:
        for row in machine.jam("api-token", "list", kind=Kind.TOKEN):
            machine.jam("api-token", "revoke", str(row["id"]), kind=Kind.TOKEN)
        house.ended_api_tokens.append(person.api_token)
    person.api_token = machine.jam("api-token", "create", f"script {next(house.numbers)}", kind=Kind.TOKEN)[0]["token"]


def launch(house: Household, machine: Machine, *flags: str) -> None:
    """Gives each setting only once, because the manual says that Jam remembers them."""
    if house.people[machine.owner].wants_backups and not machine.has_backup_folder:
        flags += ("--backup-folder", str(house.backups.path))
        machine.has_backup_folder = True
    if machine.has_backup_folder and house.backups.public_key and not machine.has_key:
        flags += ("--encrypt-to", house.backups.public_key)
        machine.has_key = True
    if machine.programs == house.new_programs and not machine.may_fetch:
        flags += ("--allow-fetch", CLUSTER_PODCAST.host)
        machine.may_fetch = True
    machine.launch(*flags)


def music_of(house: Household, machine: Machine) -> list[str]:
    return [str(folder) for folder in house.people[machine.owner].folders]


def resume(house: Household, machine: Machine, *flags: str) -> None:
    if machine.power is Power.ASLEEP:
        machine.wake()
    else:
        launch(house, machine, *machine.resume_flags, *flags)


def gather(house: Household) -> None:
    """Brings back every machine that is away."""
    for machine in house.away():
        house.tell(f"  {machine} returns")
        resume(house, machine)
    settle(house)


def quit_jam(house: Household, machine: Machine) -> None:
    """Quits while the party has a quorum, right after an edit that the last backup must have."""
    title = name_playlist(house, machine)
    machine.quit()
    if machine.has_backup_folder:
        check_last_backup(house, machine, title)


def restart(house: Household, machine: Machine, *flags: str) -> None:
    quit_jam(house, machine)
    resume(house, machine, *flags)
    settle(house)


def meet(house: Household, machine: Machine) -> None:
    """Learns a new account, or checks that the machine has its owner's."""
    person = house.people[machine.owner]
    if not person.id:
        person.id = machine.jam("whoami", kind=Kind.PERSON)[0]["person"]
        person.password = next(machine.home.glob(".local/share/jam/*/password")).read_text().strip()
    check_person(house, machine)


def join(house: Household, machine: Machine, *invite_flags: str) -> None:
    """Joins with a token from any other machine."""
    inviters = [other for other in house.running() if other is not machine]
    inviter = house.random.choice(inviters) if house.is_upgraded else house.host
    token = inviter.jam("cluster", "invite", *invite_flags, kind=Kind.JOIN)[0]["token"]

    launch(house, machine, "--join", token, *music_of(house, machine))
    machine.resume_flags = ["--rejoin"]
    try:
        machine.await_open()
    except Fault as fault:
        raise Fault(Kind.JOIN, f"with a token from {inviter}: {fault}") from None


def account_flags(machine: Machine) -> list[str]:
    """The flags of the token that gives this machine its owner's account, if this build has any."""
    has_flag = "--account" in machine.attempt("cluster", "invite", "--help").text
    return ["--account", machine.owner] if has_flag else []


def remove(house: Household, machine: Machine) -> None:
    at = house.random.choice([other for other in house.running() if other is not machine])
    nodes = at.jam("cluster", "status")[0]["nodes"]
    name = next(node["name"] for node in nodes if node["address"] == machine.address)
    house.tell(f"  {at} removes {machine}")
    at.jam("cluster", "remove", name)

    # The host keeps their logins. Builds below level 25 also let the host's link stay.
    if machine is not house.host:
        house.people[machine.owner].forget_logins()
        revoke_printed_link(house, machine)


def revoke_printed_link(house: Household, machine: Machine) -> None:
    if banner := machine.banner():
        house.revoked_links.append(secret_of(banner["link"]))


def settle(house: Household) -> None:
    """Waits until the running machines are one party whose votes have moved.

    It starts the machines that Jam asks for, and raises `QuorumLost` if they are all lost.
    """
    eventually(partial(expect_settled, house))


def expect_settled(house: Household) -> None:
    start_missing_voters(house)
    running = house.running()
    for machine in running:
        machine.expect_open()

    outcome = running[0].attempt("cluster", "status", deadline_secs=2)
    status = next(iter(outcome.rows()), {})
    nodes = status.get("nodes", [])
    addresses = {machine.address for machine in running}
    ready = {node["address"] for node in nodes if node["alive"] and node["ready"] and not node["away"]}
    leaders = {node["address"] for node in nodes if node["role"] == "leader"}
    voters = [node for node in nodes if node["role"] in ("leader", "voter")]
    running_voters = [node for node in voters if node["address"] in addresses]

    has_quorum = bool(leaders & addresses) and 2 * len(running_voters) > len(voters)
    # New machines become voters in pairs.
    have_votes_moved = len(voters) % 2 == 1 and len(voters) >= len(running) - 1
    if not (addresses <= ready and has_quorum and have_votes_moved):
        shown = [{key: node[key] for key in ("name", "role", "alive", "ready", "away", "waits_for")} for node in nodes]
        names = [str(machine) for machine in running]
        raise NotYet(Kind.START, f"{names} run, but {running[0]} shows {shown or outcome.text.strip()}")


def missing_quorum(machine: Machine) -> Row:
    """The notice that the party has no quorum. It is empty unless that is the machine's last word on it."""
    notices = machine.notices("no_quorum", "quorum")
    return notices[-1] if notices and notices[-1]["kind"] == "no_quorum" else {}


def start_missing_voters(house: Household) -> None:
    for machine in house.running():
        names = missing_quorum(machine).get("missing", [])
        missing = [other for other in house.machines.values() if other.user in names or other.owner in names]
        if missing and all(other.power is Power.LOST for other in missing):
            raise QuorumLost
        for other in missing:
            if other in house.away():
                house.tell(f"  {machine} waits for {other}, which returns")
                resume(house, other)
