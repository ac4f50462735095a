// The player's parts that can wait for the first sound: links, the heart, the menu, and the full screen's side.

import { changed, changes, isGuest, offline, watch } from '../../state/app.js';
import { resolve } from '../../state/catalog.js';
import { currentEpisode, currentLyrics } from '../../state/current.js';
import { deck, queuePath } from '../../state/deck.js';
import { dotted, fill, h, iconButton, link, live } from '../../ui/dom.js';
import { later } from '../../ui/states.js';
import { openMenu, pathOf } from '../library/rows.js';
import { likeButton } from '../playlists/likes.js';
import { startCaptions } from './captions.js';
import { liveScope } from './cues.js';
import { words } from './lyrics.js';
import { isExpanded, queueContent, slots } from './player.js';
import { sleepButton, speedButton } from './timing.js';

/** @import {Row} from '../../types.js' */

/** styles/player.css has the same size. */
const roomy = matchMedia('(min-width: 1100px) and (min-height: 560px)');
roomy.onchange = changed;

export function startExtras() {
  startCaptions();
  live(undefined, () => [deck().song?.id, offline.isOn], actions, slots.extras);
  slots.timing.append(speedButton(), sleepButton());
  const isNew = changes();
  watch(undefined, async () => {
    const [{ song }, episode] = [deck(), currentEpisode().value];
    if (!isNew([song?.id, !episode])) return;
    fill(slots.credits);
    const row = song && (episode?.song ?? (await resolve(song)));
    if (row && deck().song?.id === song.id) fill(slots.credits, credits(row, !!episode));
  });
  const hasSide = () => isExpanded() && roomy.matches && queuePath();
  liveScope(undefined, hasSide, (signal) => hasSide() && side(signal), slots.side);
}

function actions() {
  const { song } = deck();
  if (!song) return null;
  return [!isGuest() && likeButton(song), iconButton('more', 'More about this song', (event) => openMenu(event, song))];
}

/** Links only to what the user may open. @param {Row} song @param {boolean} isEpisode */
function credits({ artist, artists = [], album, album_id: albumId }, isEpisode) {
  const names = isEpisode ? [] : artists.map(({ id, name }) => link(pathOf({ type: 'artist', id }), 'quiet', name));
  const path = albumId && pathOf({ type: isEpisode ? 'podcasts' : 'album', id: albumId });
  return dotted([
    names.length > 0 ? h('span', '', names.flatMap((name) => [', ', name]).slice(1)) : artist !== album && artist,
    album && (path ? link(path, 'quiet', album) : album),
  ]);
}

/** @param {AbortSignal} signal */
function side(signal) {
  const hasWords = () => {
    const episode = currentEpisode().value;
    return !!(episode ? episode.notes || episode.chapters.length : currentLyrics().value?.lines.length);
  };
  const key = () => [deck().key, hasWords(), !currentEpisode().value, deck().may('seek')];
  const queue = later(() => queueContent(signal));
  return [
    liveScope(signal, key, (signal) => hasWords() && words(signal), h('div', 'words')),
    h('div', { className: 'scroller upcoming', role: 'region', ariaLabel: 'Queue', tabIndex: 0 }, queue),
  ];
}
