// Uploads with their overall progress. They go on while the user navigates.

import { attachLyrics, fittedCover } from '../../net/beside.js';
import { upload } from '../../net/upload.js';
import { mayAdd } from '../../state/adding.js';
import { currentPath, reload } from '../../state/address.js';
import { isAdmitted, nodes, rpc } from '../../state/app.js';
import { asRow } from '../../state/catalog.js';
import { AlbumOrder, findSongs } from '../../state/folders.js';
import { enqueue } from '../../state/queueing.js';
import { ensureRoom } from '../../state/rooms.js';
import { visit } from '../../state/visit.js';
import { explain } from '../../texts.js';
import { button, h, iconButton, write } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { attempt, menu, toast } from '../../ui/overlays.js';
import { notices } from './status.js';

/** @import {Found} from '../../state/folders.js' */

const panel = notices.appendChild(h('div', { id: 'uploads' }));
let previous = Promise.resolve();

addEventListener('beforeunload', (event) => panel.querySelector('progress') && event.preventDefault());

/** Asks for files or a folder to keep in the library. @param {MouseEvent} event */
export function chooseForLibrary(event) {
  const choose = (/** @type {boolean} */ webkitdirectory) => {
    const input = h('input', { type: 'file', multiple: true, webkitdirectory });
    input.onchange = () => attempt(() => uploadAll([...(input.files ?? [])], true));
    input.click();
  };
  menu(event, 'Upload to the library', [
    ['song', 'Choose files', () => choose(false)],
    ['album', 'Choose a folder', () => choose(true)],
  ]);
}

/** @param {(File | FileSystemEntry)[]} dropped @param {boolean} toLibrary Otherwise they are queued. */
export async function uploadAll(dropped, toLibrary) {
  if (!isAdmitted()) throw new Error('join a room or log in first');
  if (!toLibrary && !mayAdd()) throw new Error('you may not add songs in this room');
  const songs = await findSongs(dropped);
  if (songs.length === 0) throw new Error('there are no songs among these files');
  const room = toLibrary ? null : (await ensureRoom()).code;
  const [life, label] = [new AbortController(), h('span', '', `${counted(songs.length, 'song')} waiting`)];
  const bar = h('progress', {
    ariaLabel: 'Upload',
    value: 0,
    max: songs.reduce((sum, { file }) => sum + file.size, 1),
  });
  /** @type {HTMLElement} */
  const row = panel.appendChild(
    h(
      'div',
      'notice',
      h('span', 'lines', label, bar),
      button('Cancel', () => [life.abort(), row.remove()]),
    ),
  );
  previous = previous.then(async () => {
    const titles = await send(songs, room, life.signal, (index, bytes, isSent, percent) => {
      const checked = percent === undefined ? '' : ` (${percent}%)`;
      write(
        label,
        `${isSent ? 'Checking' : 'Uploading'} ${index + 1} of ${songs.length}${checked}: ${songs[index].file.name}`,
      );
      bar.value = bytes;
    });
    row.remove();
    if (titles.length === 0) return;
    toast(
      `Added ${titles.length === 1 ? titles[0] : counted(titles.length, 'song')}${toLibrary ? ' to the library' : ''}`,
    );
    if (toLibrary && /^\/(library|$)/.test(currentPath()) && !document.querySelector('dialog')) reload();
  });
}

/**
 * Resolves with the titles that were added.
 * @param {Found[]} songs
 * @param {string | null} room Null: the library.
 * @param {AbortSignal} signal
 * @param {(index: number, bytes: number, isSent?: boolean, percent?: number) => void} progress
 */
async function send(songs, room, signal, progress) {
  const [order, titles] = [new AlbumOrder(), /** @type {string[]} */ ([])];
  /** By track. @type {Map<string, {folder: string, path: string}>} */
  const locations = new Map();
  let sentBytes = 0;
  for (const [index, { file, path, folder, disc, cover, lyrics }] of songs.entries()) {
    progress(index, sentBytes);
    /** @type {import('../../net/upload.js').Progress} */
    const moved = (share, percent) => progress(index, sentBytes + share * file.size, share === 1, percent);
    const song = await upload(nodes, file, moved, signal, await fittedCover(cover)).catch(
      (failure) => void (signal.aborted || report(file.name, failure)),
    );
    if (signal.aborted) break;
    sentBytes += file.size;
    if (song) locations.set(song.track, { folder: path.split('/').slice(0, -1).join('/'), path });
    if (song && lyrics) await attachLyrics(nodes, song.track, lyrics).catch((failure) => report(lyrics.name, failure));
    const ready = [
      ...(song ? order.push({ ...song, disc: song.disc || disc }) : []),
      ...(songs[index + 1]?.folder === folder ? [] : order.finish()),
    ];
    for (const { track, title } of ready) {
      try {
        if (room && room !== visit.code) throw new Error('you have left the room, so it was not queued');
        await (room ? enqueue(asRow({ track, title })) : rpc('Library/Keep', { track, ...locations.get(track) }));
        titles.push(title);
      } catch (failure) {
        report(title, failure);
      }
    }
  }
  return titles;
}

/** @param {string} name @param {unknown} failure */
function report(name, failure) {
  const row = h('div', 'notice problem', h('p', { role: 'alert' }, h('bdi', '', name), ': ', explain(failure)));
  row.append(iconButton('close', 'Dismiss', () => row.remove()));
  panel.append(row);
}
