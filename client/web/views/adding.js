// Adding songs: files of this device, one after the other, and songs that the cluster has.

import { upload } from '../net/upload.js';
import { adding as texts, explain } from '../texts.js';
import { command, dialog, find, iconButton, input, lines, make, minutes, show, tint, toast, write } from './dom.js';

/** @import {Room} from '../net/room.js' */
/** @import {Nodes} from '../net/nodes.js' */

/** A search begins when typing has rested for so long. */
const TYPING_MS = 250;

/** Returns what draws it. @param {Room} room @param {Nodes} nodes */
export function addingView(room, nodes) {
  let [uploads, timer] = [Promise.resolve(), 0];
  const add = (/** @type {FileList | null | undefined} */ files) => {
    dialog('add-dialog').close();
    for (const file of room.may('add') && files ? files : []) {
      const row = find('uploads').appendChild(make('li', {}, lines(file.name, texts.waiting)));
      uploads = uploads.then(() => send(room, nodes, file, row));
    }
    input('files').value = '';
  };
  input('files').onchange = () => add(input('files').files);
  takeDrops(add);
  find('open-add').onclick = () => {
    dialog('add-dialog').showModal();
    search(room, nodes);
  };
  input('search').oninput = () => {
    clearTimeout(timer);
    timer = setTimeout(() => search(room, nodes), TYPING_MS);
  };
  return () => show({ 'open-add': room.may('add') });
}

/** @param {(files: FileList | undefined) => void} add */
function takeDrops(add) {
  /** @param {DragEvent} event */
  const follow = (event) => {
    if (!event.dataTransfer?.types.includes('Files')) return;
    event.preventDefault();
    document.body.classList.toggle('dropping', event.type === 'dragover');
    if (event.type === 'drop') add(event.dataTransfer.files);
  };
  document.ondragover = document.ondragleave = document.ondrop = follow;
}

/** Uploads a file and queues it. Its row stays if that fails. @param {Room} room @param {Nodes} nodes @param {File} file @param {HTMLElement} row */
async function send(room, nodes, file, row) {
  const fail = (/** @type {string} */ why) => {
    const said = make('p', { className: 'problem grow', role: 'alert' }, make('bdi', {}, file.name), why);
    row.replaceChildren(said, iconButton('close', texts.dismiss, () => row.remove()));
  };
  const progress = (/** @type {number} */ share) => {
    const bar = make('progress', share < 1 ? { value: share } : {});
    bar.setAttribute('aria-label', file.name);
    row.replaceChildren(lines(file.name, share < 1 ? texts.sending : texts.checking));
    row.firstElementChild?.append(bar);
  };
  progress(0);
  const song = await upload(nodes, file, progress).catch((failure) => fail(explain(failure)));
  if (!song || !(await command(room, { kind: 'enqueue', track: song.track }, fail))) return;
  row.remove();
  toast(texts.added(song.title));
}

/** @param {Room} room @param {Nodes} nodes */
async function search(room, nodes) {
  const words = input('search').value;
  const say = (/** @type {string} */ text) => write('found-state', text);
  /** @type {{songs: {track: string, title: string, artist: string, length_ms: number}[]} | void} */
  const found = await nodes.post('/web/search', { room: room.code, words }).catch((failure) => say(explain(failure)));
  if (!found || words !== input('search').value) return;
  const rows = found.songs.map(({ track, title, artist, length_ms: lengthMs }) => {
    const isQueued = room.state?.entries.some((entry) => entry.track === track);
    const add = async () => (await command(room, { kind: 'enqueue', track }, say)) && say(texts.added(title));
    return make(
      'li',
      {},
      tint(make('span', { className: 'tile' }), track),
      lines(title, artist, minutes(lengthMs), isQueued ? texts.queued : null),
      iconButton('add', texts.add(title), add),
    );
  });
  find('found').replaceChildren(...rows);
  say(texts.found(rows.length));
}
