// The user's mixes as rows, and their shelf on Home. Their own view is in radio/mixes.js.

import { rpc } from '../../state/app.js';
import { t } from '../../ui/language.js';
import { shelf } from './rows.js';

/** @import {Row} from '../../types.js' */
/** @import {Mix} from '../../wire.js' */

/** The subtitles of mixes, by kind. Any other kind names its first artists. @type {Record<string, string>} */
const ABOUT = { weekly: t('Songs that you have not played'), new: t('From artists that you follow') };
const ARTISTS_NAMED = 3;

/** @returns {Promise<Mix[]>} */
export const loadMixes = async () => (await rpc('Radio/Mixes')).mixes;

/**
 * @param {Mix} mix
 * @returns {Row}
 */
export function mixRow({ id, kind, title, songs }) {
  const artists = new Set(songs.map((song) => song.artist).filter(Boolean));
  return {
    type: 'mix',
    id,
    title,
    artist: ABOUT[kind] ?? [...artists].slice(0, ARTISTS_NAMED).join(', '),
    contents: songs,
    songs: songs.length,
    length_ms: songs.reduce((sum, song) => sum + (song.length_ms ?? 0), 0),
  };
}

export async function mixShelf() {
  const mixes = await loadMixes();
  return shelf(t('Made for you'), mixes.map(mixRow), '/mix');
}
