// The Downloads view. It needs no node.

import { playListHere } from '../local/routing.js';
import { offline, watch } from '../state/app.js';
import { cover } from '../ui/cover.js';
import { button, h, heading, iconButton, lines, link, live, write } from '../ui/dom.js';
import { counted } from '../ui/format.js';
import { select, setting } from '../ui/forms.js';
import { attempt, confirm } from '../ui/overlays.js';
import { empty } from '../ui/states.js';
import { pathOf } from '../views/library/rows.js';
import { listRow } from './catalog.js';
import { bytesMax, pause, progress, remove, setBytesMax, update } from './downloads.js';
import { isSupported } from './shell-copy.js';
import { load, playable, stored, usedBytes } from './store.js';

/** @import {List} from './store.js' */

const LIMITS = [1e8, 5e8, 1e9, 2e9, 5e9, 1e10, 2e10, 5e10, 1e11];
const UNSUPPORTED = 'Downloads need an HTTPS address, and a browser window that is not private.';

/** @param {number} bytes */
const size = (bytes) => (bytes < 1e9 ? `${+(bytes / 1e6).toFixed(1)} MB` : `${+(bytes / 1e9).toFixed(1)} GB`);

/** @param {{signal: AbortSignal}} context */
export async function downloadsView({ signal }) {
  if (!isSupported()) return h('div', 'view', heading('Downloads'), empty('download', 'Not available', UNSUPPORTED));
  await load();

  let sections = new AbortController();
  signal.addEventListener('abort', () => sections.abort());
  const lists = live(
    signal,
    () => [stored.lists.map(({ id, title, songs }) => [id, title, songs.map((song) => song.file)])],
    () => {
      sections.abort();
      sections = new AbortController();
      if (stored.lists.length > 0) return stored.lists.map((list) => listSection(list, sections.signal));
      return empty('download', 'No downloads', 'Choose “Download” in the menu of an album, a playlist or your likes.');
    },
  );

  const action = button('', () => attempt(progress.isRunning ? pause : update), { id: 'update-downloads' });
  watch(signal, () => {
    write(action, progress.isRunning ? 'Pause' : 'Update');
    action.hidden = stored.lists.length === 0 || offline.isOn;
  });
  return h('div', 'view narrow', heading('Downloads', action), status(signal), lists);
}

/** @param {AbortSignal} signal */
function status(signal) {
  const text = h('p', { id: 'download-status', className: 'quiet' });
  const bar = h('progress', { ariaLabel: 'Download' });
  const limit = select(Object.fromEntries(LIMITS.map((bytes) => [bytes, size(bytes)])), `${bytesMax()}`, {
    id: 'download-limit',
  });
  limit.onchange = () => {
    setBytesMax(limit.value);
    attempt(update);
  };

  watch(signal, () => {
    const { song } = progress;
    const file = song && stored.files.get(song.file);
    write(text, `${size(usedBytes())} on this device${song ? ` · downloading ${song.title}` : ''}`);
    bar.hidden = !song;
    bar.value = file ? file.stored / file.bytes : 0;
  });

  return [h('div', 'group', setting('Size limit', limit)), h('div', '', text, bar)];
}

/**
 * @param {List} list
 * @param {AbortSignal} signal
 */
function listSection(list, signal) {
  const { id, title, kbps, songs } = list;
  const item = listRow(list);
  const count = h('span', '');
  const problem = h('p', { className: 'problem', role: 'status' });

  const erase = async () => {
    if (await confirm(`Remove ${title}?`, 'It is removed from this device only.', 'Remove')) await remove(id);
  };
  const playButtons = [
    iconButton('play', `Play ${title}`, () => attempt(() => playListHere(item))),
    iconButton('shuffle', `Shuffle ${title}`, () => attempt(() => playListHere(item, { shuffle: true }))),
  ];

  watch(signal, () => {
    const downloaded = songs.filter(playable).length;
    write(count, `${downloaded} of ${counted(songs.length, 'song')}`);
    write(problem, progress.problems.get(id) ?? '');
    for (const playButton of playButtons) playButton.disabled = downloaded === 0;
  });

  const main = link(pathOf(item), 'main', cover(item), lines(title, count, kbps ? `${kbps} kbit/s` : 'original'));
  main.id = `download-${id}`;
  const row = h(
    'div',
    'row',
    main,
    playButtons,
    iconButton('close', `Remove ${title}`, () => attempt(erase)),
  );
  return h('div', '', row, problem);
}
