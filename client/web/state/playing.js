// Derives what a room is playing from its `now_playing`. Pure.

/** @import {Ability, Entry, Live, NowPlaying, RoomState} from '../api.js' */

/**
 * @typedef {object} Playing
 * @property {number} id The id by which commands name the sound, or 0 without a sound.
 * @property {Entry | null} entry The current entry, unless it waits for live sound.
 * @property {Live | null} live The live sound that replaces the current entry.
 * @property {Live | null} interruptedStation The station that resumes after the requests.
 * @property {boolean} isPlaying A command shows at once, though it is heard a moment later.
 * @property {(ability: Ability) => boolean} forbids Without a sound, nothing is forbidden.
 */

/** "jam-announcement" in hex, as in proto/src/author.rs. */
export const ANNOUNCER_ID = '6a616d2d616e6e6f756e63656d656e74';

/**
 * For any entry of the queue.
 * @param {Entry} entry
 */
export const isAnnouncement = (entry) => entry.added_by.id === ANNOUNCER_ID;

/**
 * @param {RoomState | null} state
 * @param {Entry | null} current The head of the queue. Without a node, it moves on by the clock.
 * @returns {Playing}
 */
export function playingOf(state, current) {
  const reported = state?.now_playing;
  const stream = state?.live ?? null;
  const isUpToDate = reported && (reported.kind === 'live' || reported.entry === current?.entry);
  const sound = isUpToDate ? reported : inferred(stream, current);

  const live = sound?.kind === 'live' ? stream : null;
  return {
    id: sound?.entry ?? 0,
    entry: live ? null : current,
    live,
    interruptedStation: live ? null : stream,
    isPlaying: live ? !live.hold : (state?.spans.at(-1)?.playing ?? false),
    forbids: (ability) => !!sound?.forbids.includes(ability),
  };
}

/**
 * Stands in for a node that is lost. A new kind of sound needs no case here, and then shows as a song.
 * @param {Live | null} live
 * @param {Entry | null} current
 * @returns {NowPlaying | null}
 */
function inferred(live, current) {
  if (live && live.hold !== 'interrupted') {
    return { kind: 'live', entry: live.stream, forbids: ['seek', 'go_back', 'like', 'lyrics', 'scrobble', 'list'] };
  }
  if (!current) return null;
  if (isAnnouncement(current)) {
    return { kind: 'announcement', entry: current.entry, forbids: ['guest_control', 'like', 'scrobble', 'list'] };
  }
  return { kind: 'song', entry: current.entry, forbids: [] };
}
