"""The checks that follow each step, one for each promise."""

import time
from collections.abc import Callable
from functools import partial

from belongings import CLUSTER_PODCAST
from computer import Machine, Power
from family import Household, Person
from faults import Fault, Kind, NotYet, await_that, eventually
from phone import Phone, is_api_token_refused, is_link_open, secret_of

# The first backup begins five seconds after the start. No check waits for it on a younger run.
FIRST_BACKUP_SECS = 10
BACKUP_WARNINGS = ("no_backup", "unencrypted")


def check_all(house: Household) -> None:
    # After one of these faults, the model no longer describes the party.
    for machine in house.running():
        check_person(house, machine)
        eventually(partial(check_playlists, house, machine))
        eventually(partial(check_subscription, house, machine))
    eventually(partial(check_phones, house, house.any_running()))
    eventually(partial(check_room, house))

    # The story goes on after one of these, without that check.
    at = house.any_running()
    checks: dict[Kind, Callable[[], None]] = {
        Kind.JOIN: partial(check_token, house, at),
        Kind.TOKEN: partial(check_api_tokens, house),
        Kind.LINK: partial(check_links, house, at),
        Kind.COPIES: partial(check_copies, house, at),
        Kind.BACKUP: partial(check_running_backups, house),
    }
    for kind, check in checks.items():
        try:
            if not house.has_broken(kind):
                eventually(check)
        except Fault as fault:
            house.record(fault)


def check_person(house: Household, machine: Machine) -> None:
    person = house.people[machine.owner]
    account = machine.jam("whoami", kind=Kind.PERSON)[0]
    if (account["name"], account["person"], account["kind"]) != (person.name, person.id, "operator"):
        raise Fault(Kind.PERSON, f"{person.name} was the operator {person.id}, but on {machine} is {account}")


def check_playlists(house: Household, machine: Machine) -> None:
    playlists = house.people[machine.owner].playlists
    expected = sorted(playlist.title for playlist in playlists)
    rows = machine.jam("playlist", "list", kind=Kind.DATA)
    titles = sorted(row["title"] for row in rows)
    if titles != expected:
        raise NotYet(Kind.DATA, f"{machine} lists the playlists {titles} instead of {expected}")

    for playlist in playlists:
        songs = [row["title"] for row in machine.jam("playlist", "show", playlist.id, kind=Kind.DATA)]
        if songs != playlist.songs:
            raise NotYet(Kind.DATA, f"{playlist.title} has {songs} on {machine} instead of {playlist.songs}")


def check_subscription(house: Household, machine: Machine) -> None:
    if not house.is_upgraded:
        return
    person = house.people[machine.owner]
    rows = machine.jam("podcast", "list", kind=Kind.DATA)
    shown = [(row["subscribed"], row["in_cluster"]) for row in rows if row["title"] == CLUSTER_PODCAST.title]
    if shown != ([(True, True)] if person.is_subscribed else []):
        raise NotYet(Kind.DATA, f"{person.name}'s subscription is {person.is_subscribed}, but {machine} lists {rows}")
    if not person.is_subscribed:
        return

    episodes = machine.jam("podcast", "episodes", CLUSTER_PODCAST.title, kind=Kind.DATA)
    if [(row["title"], row["fetched"]) for row in episodes] != [(CLUSTER_PODCAST.episode, True)]:
        raise NotYet(Kind.DATA, f"{CLUSTER_PODCAST.title} has the episodes {episodes} on {machine}")


def check_phones(house: Household, at: Machine) -> None:
    for person in house.people.values():
        if person.phone:
            person.phone.reload(at)
        else:
            person.phone = Phone.log_in(at, person.name, person.password)


def check_room(house: Household) -> None:
    if house.host.power is not Power.RUNNING:
        return
    room = house.host.banner().get("room")
    if room != house.room:
        raise NotYet(Kind.ROOM, f"the party is in {house.room}, but {house.host} hosts {room}")


def check_token(house: Household, at: Machine) -> None:
    # An earlier build may need its founder for that.
    if house.is_upgraded or house.host.power is Power.RUNNING:
        at.jam("cluster", "invite", kind=Kind.JOIN)


def check_api_tokens(house: Household) -> None:
    for machine in house.running():
        for person in house.people.values():
            if person.api_token:
                check_api_token(person, machine)
        if not all(is_api_token_refused(machine, token) for token in house.ended_api_tokens):
            raise NotYet(Kind.TOKEN, f"{machine} accepts an API token that has ended")


def check_api_token(person: Person, at: Machine) -> None:
    """One refusal is a fault, because a program then gives up its token."""
    if is_api_token_refused(at, person.api_token):
        raise Fault(Kind.TOKEN, f"{at} refuses the API token of {person.name}")


def check_links(house: Household, at: Machine) -> None:
    for secret in house.revoked_links:
        if is_link_open(at, secret):
            raise NotYet(Kind.LINK, f"the revoked link #{secret} is open at {at}")

    for machine in house.running():
        banner = machine.banner()
        if banner.get("room") == house.room and not is_link_open(machine, secret_of(banner["link"])):
            raise NotYet(Kind.LINK, f"{machine} shows the link {banner['link']}, which is shut")


def check_copies(house: Household, at: Machine) -> None:
    if len(house.running()) < 2:
        return
    wanted = {folder.name for machine in house.running() for folder in house.people[machine.owner].folders}
    copied = {row["title"] for row in at.jam("songs", kind=Kind.COPIES) if row["state"] == "copied"}
    if wanted - copied:
        raise NotYet(Kind.COPIES, f"the songs {sorted(wanted - copied)} are not copied, says {at}")


def check_running_backups(house: Household) -> None:
    for machine in house.running():
        is_due = machine.has_backup_folder and time.monotonic() - machine.started_at > FIRST_BACKUP_SECS
        if is_due and not machine.notices("backup_copied", *BACKUP_WARNINGS):
            raise NotYet(Kind.BACKUP, f"{machine} neither copies its backups nor warns of that")


def check_last_backup(house: Household, machine: Machine, newest_title: str) -> None:
    """Checks the backup folder after `machine` has quit. `newest_title` is from just before that."""
    has_warned = bool(machine.notices(*BACKUP_WARNINGS))
    if house.backups.holds(newest_title):
        house.backups.has_podcast |= machine.has_podcast
    elif not has_warned:
        house.record(Fault(Kind.BACKUP, f"{machine} has quit without a warning, but no backup has {newest_title}"))

    plain = house.backups.plain_copies()
    if house.backups.public_key and plain and not machine.has_said("encrypt"):
        house.record(Fault(Kind.SECRECY, f"{machine} has quit without a warning, and {plain[0]} is readable"))


def await_first_copy(machine: Machine) -> None:
    await_that(partial(machine.notices, "backup_copied"), Kind.BACKUP, f"{machine} does not copy its backups")
