"""Follows one room. Its playback is pushed, and its speakers are polled."""

import asyncio
import time
from contextlib import suppress
from dataclasses import dataclass
from datetime import timedelta

from homeassistant.config_entries import ConfigEntry
from homeassistant.core import HomeAssistant
from homeassistant.exceptions import ConfigEntryAuthFailed
from homeassistant.helpers.update_coordinator import DataUpdateCoordinator, UpdateFailed

from .api import JamClient, JamError, Json, TokenError
from .const import CONF_NODES, DOMAIN, LOGGER
from .playback import Playback, parse_playback

SPEAKERS_INTERVAL = timedelta(seconds=5)
RECONNECT_SECS = 0.5
# After all nodes have failed, or the room is closed.
RETRY_SECS = 10.0
# Shared time drifts against the wall clock, and stands still while the cluster is off.
CLOCK_AGE_SECS_MAX = 30.0
PUSH_WAIT_SECS_MAX = 5.0
# The longest clip, and the delay before it.
CLIP_SECS_MAX = 125.0

JamConfigEntry = ConfigEntry[list["RoomCoordinator"]]


@dataclass(frozen=True)
class Speakers:
    # The players of the token's owner, and the house speakers, that sound in the room.
    sounding: list[Json]
    # The house speakers that the owner may use, by their ids.
    house: dict[str, Json]
    # The devices of the room's bridges, by their ids. Each has its bridge's id as `bridge`.
    bridged: dict[str, Json]


class RoomCoordinator(DataUpdateCoordinator[Speakers]):
    config_entry: JamConfigEntry

    def __init__(self, hass: HomeAssistant, entry: JamConfigEntry, client: JamClient, code: str, name: str) -> None:
        super().__init__(hass, LOGGER, config_entry=entry, name=name, update_interval=SPEAKERS_INTERVAL)
        self.data = Speakers(sounding=[], house={}, bridged={})
        self.client = client
        self.code = code
        # None while the room cannot be reached.
        self.playback: Playback | None = None
        self._is_outage_logged = False
        self._clock_offset = 0.0
        self._clock_due = 0.0

    async def follow(self) -> None:
        """Keeps `playback` current, until the entry is unloaded or its token is revoked."""
        while True:
            self._clock_due = 0.0
            try:
                await self.client.watch(self.code, self._on_room)
            except TokenError as error:
                self._lose_room(error)
                self.config_entry.async_start_reauth(self.hass)
                return
            except JamError as error:
                self._lose_room(error)
                await asyncio.sleep(RETRY_SECS)
            await asyncio.sleep(RECONNECT_SECS)

    async def wait_for_revision(self, revision: int) -> None:
        """Returns when a change has been pushed, so that the next step of an automation builds on it."""
        with suppress(TimeoutError):
            async with asyncio.timeout(PUSH_WAIT_SECS_MAX):
                while self.playback and self.playback.revision < revision:
                    await self._next_update()

    async def wait_for_end(self, track: str) -> None:
        """Returns when a clip is over, or the room is lost."""
        while self.playback and (end := self.playback.track_ends.get(track)):
            left_secs = end.timestamp() - time.time()
            if not 0 < left_secs <= CLIP_SECS_MAX:
                return
            with suppress(TimeoutError):
                await asyncio.wait_for(self._next_update(), left_secs)

    async def _next_update(self) -> None:
        updated = asyncio.Event()
        stop_listening = self.async_add_listener(updated.set)
        try:
            await updated.wait()
        finally:
            stop_listening()

    async def _on_room(self, room: Json) -> None:
        # After a move to another node, that node may be behind.
        if self.playback and room["revision"] < self.playback.revision:
            return

        if time.monotonic() >= self._clock_due:
            self._clock_offset = await self.client.clock_offset(self.code)
            self._clock_due = time.monotonic() + CLOCK_AGE_SECS_MAX
        if self._is_outage_logged:
            LOGGER.info("The room %s is available again", self.name)
            self._is_outage_logged = False

        self.playback = parse_playback(room, self._clock_offset)
        self.async_update_listeners()

        data = {**self.config_entry.data, CONF_NODES: self.client.nodes}
        self.hass.config_entries.async_update_entry(self.config_entry, data=data)

    def _lose_room(self, error: JamError) -> None:
        if not self._is_outage_logged:
            LOGGER.info("The room %s is unavailable: %s", self.name, error)
            self._is_outage_logged = True
        self.playback = None
        self.async_update_listeners()

    async def _async_update_data(self) -> Speakers:
        try:
            own = await self.client.call("Speakers/List")
            bridges = await self.client.call("Bridges/List", room=self.code)
        except TokenError as error:
            raise ConfigEntryAuthFailed(translation_domain=DOMAIN, translation_key="invalid_token") from error
        except JamError as error:
            reason = {"reason": str(error)}
            raise UpdateFailed(
                translation_domain=DOMAIN, translation_key="failed", translation_placeholders=reason
            ) from error

        devices = [{**device, "bridge": bridge["id"]} for bridge in bridges["bridges"] for device in bridge["devices"]]
        return Speakers(
            sounding=sounding_in(self.code, own),
            house={speaker["id"]: speaker for speaker in own["house"]},
            bridged={device["id"]: device for device in devices},
        )


def sounding_in(room: str, speakers: Json) -> list[Json]:
    """Reads the reply of `Speakers/List`. A bridge in its own room is listed only as a house speaker."""
    players = [player for player in speakers["speakers"] if plays(player, room)]
    listed = {player["house"] for player in speakers["speakers"]}
    others = [speaker for speaker in speakers["house"] if speaker["room"] == room and speaker["id"] not in listed]
    return players + [{**speaker, "house": speaker["id"]} for speaker in others]


def plays(player: Json, room: str) -> bool:
    """One that is getting ready counts, so that an automation can turn it on and then set its volume."""
    return bool(player["asked_room"] == room or (player["sounds"] and player["room"] == room))
