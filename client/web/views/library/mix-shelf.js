// The user's mixes as rows, and Home's shelf of them. mixes.js has their view.

import { rpc } from '../../state/app.js';
import { shelf } from './rows.js';

/** @import {Row} from '../../types.js' */
/** @import {Mix} from '../../wire.js' */

/** @type {Record<string, string>} */
const ABOUT = { weekly: 'Songs that you have not played', new: 'From artists that you follow' };

/** @returns {Promise<Mix[]>} */
export const loadMixes = async () => (await rpc('Radio/Mixes')).mixes;

/** @param {Mix} mix @returns {Row} */
export const mixRow = ({ id, kind, title, songs }) => ({
  type: 'mix',
  id,
  title,
  artist: ABOUT[kind] ?? [...new Set(songs.map((song) => song.artist).filter(Boolean))].slice(0, 3).join(', '),
  songs: songs.length,
  length_ms: songs.reduce((sum, song) => sum + (song.length_ms ?? 0), 0),
});

export const mixShelf = async () => shelf('Made for you', (await loadMixes()).map(mixRow), '/mix');
