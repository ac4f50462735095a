// Marks rows of songs: the one that plays, those that somebody has queued, and recordings that share a title.

import { changes, watch } from '../../state/app.js';
import { resolve } from '../../state/catalog.js';
import { deck } from '../../state/deck.js';
import { isSameRecording, likeliestRow } from '../../state/same-song.js';
import { visit } from '../../state/visit.js';
import { write } from '../../ui/dom.js';
import { t } from '../../ui/language.js';
import { rowOf } from './rows.js';

/** @import {Entry} from '../../api.js' */

/** The song that plays. It becomes the library's row once that is known. @type {import('../../types.js').Row | null} */
let playing = null;
/** The requests that wait. They come with the socket anyway, so many phones add no load. @type {Entry[]} */
let requests = [];

export function startMarks() {
  const isNewSong = changes();
  watch(undefined, async () => {
    const { song } = deck();
    if (!isNewSong([song?.id])) return;
    playing = song;
    drawMarks();

    const known = song && (await resolve(song));
    if (playing !== song) return;
    playing = known;
    drawMarks();
  });

  const isNewQueue = changes();
  watch(undefined, () => {
    if (!isNewQueue([visit.code, visit.state?.revision, visit.current?.entry])) return;
    requests = visit.entries.slice(1).filter(({ entry }) => !visit.state?.list?.entries.includes(entry));
    drawMarks();
  });
}

export function drawMarks() {
  const rows = [...document.querySelectorAll('.song-row')];
  const songs = rows.map((row) => rowOf.get(row));
  const requestedIds = requests.map((entry) => likeliestRow(songs, entry)?.id);
  for (const [index, row] of rows.entries()) {
    const song = songs[index];
    if (!song) continue;

    // A phone shows a song's length only where that tells it from another recording.
    const isNamesake = (/** @type {typeof song | undefined} */ other) =>
      other?.title === song.title && other.artist === song.artist && !isSameRecording(song, other);
    if (songs.some(isNamesake)) row.classList.add('namesake');
    row.classList.toggle('current', song.id === playing?.id || (!!song.track && song.track === playing?.track));

    const request = requests[requestedIds.indexOf(song.id)];
    const mark = row.querySelector('.queued');
    if (mark) write(mark, request ? queuedBy(request.added_by) : '');
  }
}

/** @param {Entry['added_by']} person */
function queuedBy(person) {
  const { id, name } = person;
  if (id === null && name === 'radio') return t('Queued from radio');
  if (id === null && name === 'autoplay') return t('Queued from autoplay');
  if (id === null && name === 'the schedule') return t('Queued on schedule');
  return visit.room?.isYou(person) ? t('Queued by you') : t('Queued by {{name}}', { name });
}
