// A song's artist and album as links. An upload, or a song that the user may not browse, has only their names.

import { link } from '../../ui/dom.js';
import { pathOf } from '../library/rows.js';

/** Dragging a link would interrupt the swipe of its row. @param {string} type @param {string | undefined} id @param {string | undefined} name */
const linked = (type, id, name) =>
  id && name ? Object.assign(link(pathOf({ type, id }), 'quiet', name), { draggable: false }) : name;

/** @param {import('../../types.js').Row} song */
export const artistLink = (song) => linked('artist', song.artists?.[0]?.id, song.artist);

/** @param {import('../../types.js').Row} song */
export const albumLink = (song) => linked('album', song.album_id, song.album);
