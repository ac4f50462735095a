"""Follows one room. Its playback is pushed, and its speakers are polled."""

import asyncio
import time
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

JamConfigEntry = ConfigEntry[list["RoomCoordinator"]]


@dataclass(frozen=True)
class Speakers:
    # The players of the token's owner that sound in the room.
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
            sounding=[speaker for speaker in own["speakers"] if speaker["sounds"] and speaker["room"] == self.code],
            house={speaker["id"]: speaker for speaker in own["house"]},
            bridged={device["id"]: device for device in devices},
        )
