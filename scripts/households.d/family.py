"""The model of a household: what it has done, and so what Jam must show."""

import itertools
import random
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from belongings import BackupFolder, write_song
from computer import Calendar, Machine, Power
from faults import Fault, Kind
from phone import Phone


@dataclass
class Playlist:
    id: str
    title: str
    songs: list[str]


@dataclass
class Person:
    name: str
    wants_backups: bool
    # The account's id and password, from the first start on.
    id: str = ""
    password: str = ""
    # There is none after the manual has said that the login ends.
    phone: Phone | None = None
    # Empty after the manual has said that it ends, as for `phone`.
    api_token: str = ""
    # Whether they have a subscription to the podcast that the cluster fetches.
    is_subscribed: bool = False
    playlists: list[Playlist] = field(default_factory=list)
    # Each folder has one song of the same name. The folders survive the loss of a machine.
    folders: list[Path] = field(default_factory=list)

    def forget_logins(self) -> None:
        self.phone = None
        self.api_token = ""


class Household:
    def __init__(self, seed: int, programs: Path, old_programs: Path | None) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.began = time.monotonic()
        self.numbers: Iterator[int] = itertools.count(1)
        self.hosts: Iterator[int] = itertools.count(2)

        self.new_programs = programs
        self.programs = old_programs or programs
        self.calendar = Calendar()
        self.backups = BackupFolder(Path("backups").absolute(), Path("backups.key").absolute())
        self.backups.path.mkdir()

        self.people: dict[str, Person] = {}
        # The party's machines by their owners' names, whether or not they run.
        self.machines: dict[str, Machine] = {}
        # Who has founded the present cluster.
        self.host_name = ""
        self.room = ""
        self.room_owner = ""
        self.revoked_links: list[str] = []
        self.ended_api_tokens: list[str] = []

        self.faults: list[Fault] = []

    @property
    def host(self) -> Machine:
        return self.machines[self.host_name]

    @property
    def is_upgraded(self) -> bool:
        return self.programs == self.new_programs

    def running(self) -> list[Machine]:
        return [machine for machine in self.machines.values() if machine.power is Power.RUNNING]

    def away(self) -> list[Machine]:
        return [machine for machine in self.machines.values() if machine.power in (Power.ASLEEP, Power.OFF)]

    def others(self, than: Machine) -> list[Machine]:
        return [machine for machine in self.machines.values() if machine is not than]

    def any_running(self) -> Machine:
        return self.random.choice(self.running())

    def begin_step(self, number: int) -> None:
        """Makes a step's choices independent of how many choices the earlier ones have needed."""
        self.random.seed(f"{self.seed}/{number}")

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def add_person(self, name: str, *, wants_backups: bool) -> Person:
        person = self.people[name] = Person(name, wants_backups)
        self.add_folder(person)
        return person

    def add_folder(self, person: Person) -> Path:
        name = f"tune{next(self.numbers):03}"
        folder = Path("music", name).absolute()
        write_song(folder / f"{name}.wav")
        person.folders.append(folder)
        return folder

    def buy_machine(self, owner: str, user: str) -> Machine:
        """Gives `owner` an empty machine, in place of any earlier one."""
        home = Path(f"{owner}-{next(self.numbers)}").absolute()
        home.mkdir()
        machine = self.machines[owner] = Machine(owner, user, home, self.new_address(), self.programs, self.calendar)
        return machine

    def new_address(self) -> str:
        return f"127.0.0.{next(self.hosts)}:7700"

    def tell(self, text: str) -> None:
        print(f"  {time.monotonic() - self.began:5.1f} s  {text}")

    def record(self, fault: Fault) -> None:
        """Notes a fault after which the story can go on."""
        if not self.has_broken(fault.kind):
            self.faults.append(fault)
            self.tell(str(fault))

    def has_broken(self, kind: Kind) -> bool:
        return any(fault.kind is kind for fault in self.faults)
