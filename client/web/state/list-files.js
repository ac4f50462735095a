// Tells the playlist files in a drop from its songs.

import { isAudioExtension } from './file-names.js';

/** @import {Found} from './folders.js' */

const LIST = /\.(csv|m3u8?|nsp|pls|tsv|xspf)$/i;
/** These count only if they were chosen by themselves, since folders hold them for other reasons too. */
const LOOSE_LIST = /\.(cue|json|ods|txt|xlsx?|xml)$/i;
/** The exports of iTunes and Spotify, among the other files of their folders. */
const EXPORT = /(library\.xml|^playlist\d+\.json|^yourlibrary\.json)$/i;

/** @param {Found} found */
const isLoose = ({ path }) => !path.slice(1).includes('/');

/** @param {Found} found */
const isSong = ({ file }) => isAudioExtension(file.name.split('.').at(-1) ?? '');

/** @param {Found} found */
export const isZip = ({ file }) => /\.zip$/i.test(file.name);

/**
 * The files to import as playlists, likes or ratings. Workbooks are among them, so that the node says how to save one.
 * @param {Found[]} all
 */
export function listsAmong(all) {
  const hasSongs = all.some(isSong);
  return all.filter((found) => {
    const { name } = found.file;
    if (name.startsWith('._')) return false;
    if (LIST.test(name)) return true;
    if (hasSongs) return false;
    return isLoose(found) ? LOOSE_LIST.test(name) : EXPORT.test(name);
  });
}
