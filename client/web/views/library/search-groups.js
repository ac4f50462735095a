// Sorts the best matches of a search into a top result and groups. Pure.

/** @import {Row} from '../../types.js' */

/** Songs leave room on the first screen for the other groups, if there are any. */
const SONGS_SHOWN = { withGroups: 5, alone: 20 };
const GROUP_ROWS = 8;
/** The groups that follow the songs, in their order. */
export const GROUP_TYPES = ['artist', 'album', 'playlist', 'podcast', 'genre'];

/**
 * The songs below the top result.
 * @param {Row[]} matches Best first.
 */
export function songGroup(matches) {
  const rest = matches.slice(1);
  const songs = rest.filter(({ type }) => type === 'song');
  const limit = songs.length < rest.length ? SONGS_SHOWN.withGroups : SONGS_SHOWN.alone;
  return { rows: songs.slice(0, limit), hasMore: songs.length > limit };
}

/**
 * The matches that are not songs, by type. A group has neither the top result nor a row twice, and is never empty.
 * @param {Row[]} matches Best first.
 */
export function otherGroups([top, ...rest]) {
  const byId = new Map(rest.map((row) => [row.id, row]));
  byId.delete(top?.id);

  const groups = GROUP_TYPES.map((type) => {
    const rows = [...byId.values()].filter((row) => row.type === type);
    return { type, rows: rows.slice(0, GROUP_ROWS) };
  });
  return groups.filter(({ rows }) => rows.length > 0);
}
