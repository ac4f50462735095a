// Reads all songs of an album, a playlist or another list from a node.

import { rpc } from '../state/app.js';

/**
 * Starts over if the list changes meanwhile.
 * @param {string} id
 */
export async function readList(id) {
  let list = await rpc('Offline/List', { id });
  while (list.songs.length < list.total) {
    const page = await rpc('Offline/List', { id, offset: list.songs.length });
    if (page.revision === list.revision) list.songs.push(...page.songs);
    else list = await rpc('Offline/List', { id });
  }
  return list;
}
