// Loading, queueing and liking many songs at once.

import { add } from '../../state/adding.js';
import { rpc } from '../../state/app.js';
import { resolve } from '../../state/catalog.js';
import { sound } from '../../state/sound.js';
import { counted } from '../../ui/format.js';
import { toast } from '../../ui/overlays.js';
import { setLikes } from '../playlists/likes.js';

/** @import {Row, Source} from '../../types.js' */

/** What one request to a room may name. */
export const SONGS_MAX = 1_000;
export const PAGE_ROWS = 500;
/** A title has 300 bytes at most. */
const TITLE_CHARS_MAX = 75;

/** @template Item @param {Source<Item>} source @param {number} most */
export async function loadRows(source, most) {
  const rows = [];
  for (let [offset, total] = [0, 1]; offset < Math.min(total, most); offset += PAGE_ROWS) {
    const page = await source(offset, PAGE_ROWS);
    rows.push(...page.rows);
    total = page.total;
  }
  return rows;
}

/** Uploads that are not in the library cannot be part of a list, and are added one by one. @param {Row[]} songs @param {import('../../state/adding.js').When} when */
export async function queueSongs(songs, when, name = 'Selected songs') {
  if (when === 'now') sound.listenIfAlone();
  const rows = await Promise.all(songs.map(resolve));
  const ids = rows.length > 1 ? rows.map(({ id }) => id).filter((id) => id.startsWith('song-')) : [];
  const title = [...name.replace(/\p{Cc}/gu, ' ')].slice(0, TITLE_CHARS_MAX).join('');
  if (ids.length > 0) await add({ type: 'list', id: '', title }, { when, ids, title });
  for (const [at, row] of rows.filter(({ id }) => !ids.includes(id)).entries())
    await add(row, { when: when === 'list' || (when === 'now' && at + ids.length > 0) ? 'end' : when });
}

/** Its undo leaves alone what was liked before. @param {Row[]} songs @param {boolean} likes */
export async function likeSongs(songs, likes) {
  const ids = [...new Set((await Promise.all(songs.map(resolve))).map(({ id }) => id))];
  /** @type {string[]} */
  const liked = [];
  for (let at = 0; at < ids.length; at += PAGE_ROWS)
    liked.push(...(await rpc('Playlists/Liked', { ids: ids.slice(at, at + PAGE_ROWS) })).ids);
  const changing = ids.filter((id) => liked.includes(id) !== likes);
  if (changing.length === 0) return toast(likes ? 'You like these songs already' : 'You have not liked these songs');
  await setLikes(changing, likes);
  return toast(`${likes ? 'Liked' : 'Unliked'} ${counted(changing.length, 'song')}`, () => setLikes(changing, !likes));
}
