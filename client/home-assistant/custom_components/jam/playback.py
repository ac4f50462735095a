"""What a room plays, as read from the message `room` of the web API."""

from dataclasses import dataclass, replace
from datetime import UTC, datetime

from .api import Json


@dataclass(frozen=True, kw_only=True)
class Playback:
    revision: int
    repeat: str
    # None if the room does not play from a list.
    is_shuffled: bool | None
    # When each track that sounds now or soon will have ended.
    track_ends: dict[str, datetime]
    # The id by which commands name the current sound, or 0 if there is none.
    entry: int = 0
    is_playing: bool = False
    title: str | None = None
    artist: str | None = None
    album: str | None = None
    # The song's track, if it has a cover.
    covered_track: str | None = None
    length_secs: int | None = None
    position_secs: int | None = None
    # When the song was at that position.
    position_at: datetime | None = None


def parse_playback(room: Json, clock_offset: float) -> Playback:
    """`clock_offset` is the seconds that turn shared time into Unix time."""
    is_shuffled = room["list"]["shuffle"] if room["list"] else None
    track_ends = {
        span["song"]["track"]: datetime.fromtimestamp(span["until_ns"] / 1e9 + clock_offset, UTC)
        for span in room["spans"]
        if span["song"] and span["playing"] and span["until_ns"]
    }
    silence = Playback(revision=room["revision"], repeat=room["repeat"], is_shuffled=is_shuffled, track_ends=track_ends)
    if not room["now_playing"]:
        return silence

    entry = room["now_playing"]["entry"]
    if room["now_playing"]["kind"] == "live":
        return replace(silence, entry=entry, is_playing=room["live"]["hold"] is None, title=room["live"]["name"])

    song = room["entries"][0]
    # The last span of the entry follows all commands.
    span = [span for span in room["spans"] if span["song"] and span["song"]["entry"] == entry][-1]
    position_secs, rest_ns = divmod(span["position_ns"], 10**9)
    return replace(
        silence,
        entry=entry,
        is_playing=span["playing"],
        title=song["title"],
        artist=song["artist"] or None,
        album=song["album"] or None,
        covered_track=song["track"] if song["has_cover"] else None,
        length_secs=round(song["length_ms"] / 1000),
        position_secs=position_secs,
        position_at=datetime.fromtimestamp((span["from_ns"] - rest_ns) / 1e9 + clock_offset, UTC),
    )
