"""A switch for each speaker that can play a room."""

from typing import Any

from homeassistant.components.switch import SwitchEntity
from homeassistant.core import HomeAssistant, callback
from homeassistant.exceptions import ServiceValidationError
from homeassistant.helpers.entity_platform import AddConfigEntryEntitiesCallback

from .const import DOMAIN
from .coordinator import JamConfigEntry, RoomCoordinator
from .entity import RoomEntity

PARALLEL_UPDATES = 0


async def async_setup_entry(
    hass: HomeAssistant, entry: JamConfigEntry, async_add_entities: AddConfigEntryEntitiesCallback
) -> None:
    known: set[str | None] = set()

    @callback
    def add_new_speakers() -> None:
        switches: list[RoomEntity] = []
        for room in entry.runtime_data:
            switches += [HouseSpeaker(room, speaker) for speaker in room.data.house]
            switches += [BridgeDevice(room, device) for device in room.data.bridged]

        if new := [switch for switch in switches if switch.unique_id not in known]:
            known.update(switch.unique_id for switch in new)
            async_add_entities(new)

    for room in entry.runtime_data:
        entry.async_on_unload(room.async_add_listener(add_new_speakers))


class HouseSpeaker(RoomEntity, SwitchEntity):
    """A `jam host`, a headless player or a bridge. It is on while it sounds in this room."""

    _attr_translation_key = "speaker"

    def __init__(self, coordinator: RoomCoordinator, speaker_id: str) -> None:
        super().__init__(coordinator, f"house-{speaker_id}")
        self._id = speaker_id
        self._attr_name = coordinator.data.house[speaker_id]["name"]

    @property
    def available(self) -> bool:
        speaker = self.coordinator.data.house.get(self._id)
        return super().available and speaker is not None and speaker["is_running"]

    @property
    def is_on(self) -> bool:
        return any(speaker["house"] == self._id for speaker in self.coordinator.data.sounding)

    async def async_turn_on(self, **kwargs: Any) -> None:
        await self._call("Speakers/Send", speaker=self._id, also=True)
        await self.coordinator.async_refresh()

    async def async_turn_off(self, **kwargs: Any) -> None:
        # It may have gone on to play another room, which this switch must not silence.
        await self.coordinator.async_refresh()
        if any(it["house"] == self._id and it.get("is_bridge") for it in self.coordinator.data.sounding):
            raise ServiceValidationError(translation_domain=DOMAIN, translation_key="bridge_stays")
        if self.is_on:
            await self._call("Speakers/Adjust", speaker=self._id, stop=True)
            await self.coordinator.async_refresh()


class BridgeDevice(RoomEntity, SwitchEntity):
    """A network speaker of one of the room's bridges."""

    _attr_translation_key = "speaker"

    def __init__(self, coordinator: RoomCoordinator, device_id: str) -> None:
        super().__init__(coordinator, f"bridged-{device_id}")
        self._id = device_id
        self._attr_name = coordinator.data.bridged[device_id]["name"]

    @property
    def available(self) -> bool:
        return super().available and self._id in self.coordinator.data.bridged

    @property
    def is_on(self) -> bool:
        return bool(self.coordinator.data.bridged.get(self._id, {}).get("on"))

    async def async_turn_on(self, **kwargs: Any) -> None:
        await self._change("on")

    async def async_turn_off(self, **kwargs: Any) -> None:
        await self._change("off")

    async def _change(self, action: str) -> None:
        bridge = self.coordinator.data.bridged[self._id]["bridge"]
        await self._call("Bridges/Change", bridge=bridge, device=self._id, action=action)
        await self.coordinator.async_refresh()
