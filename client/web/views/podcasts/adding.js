// The dialog that subscribes to a feed, imports an OPML file, or uploads an audiobook.

import { upload } from '../../net/upload.js';
import { go, reload } from '../../state/address.js';
import { nodes, rpc } from '../../state/app.js';
import { partsOf } from '../../state/episodes.js';
import { explain } from '../../texts.js';
import { dialog } from '../../ui/dialogs.js';
import { button, h, write } from '../../ui/dom.js';
import { field, form } from '../../ui/form.js';
import { plural, t } from '../../ui/language.js';
import { pathOf } from '../library/rows.js';
import { BookSorter } from './books.js';

/**
 * Where a long task reports. It stops before its next feed or file once `signal` aborts.
 * @typedef {object} Report
 * @property {AbortSignal} signal
 * @property {(text: string) => void} say
 * @property {(name: string, failure: unknown) => void} fail
 */

const OPML_BYTES_MAX = 4 << 20;
/** A declaration that is readable as ASCII is not in UTF-16, whatever it says. */
const DECLARED_ENCODING = /^\s*<\?xml[^>]*\sencoding\s*=\s*["'](?!utf)([^"']+)/i;
const DECLARATION_BYTES_MAX = 256;
/** The node's limit is six hours. A browser only estimates some lengths, so it refuses only what is clearly longer. */
const PART_SECS_REFUSED = 7 * 3600;
const METADATA_TIMEOUT_MS = 3000;

export function addPodcasts() {
  const element = dialog(t('Add podcasts and audiobooks'), ({ signal, close }) => {
    const subscribe = async (/** @type {Record<string, string>} */ { url }) => {
      const { show } = await rpc('Subscriptions/Subscribe', { url });
      close();
      go(pathOf({ type: 'podcasts', id: show }));
    };
    const address = field(t('The feed’s address'), 'url', { type: 'url', placeholder: 'https://', spellcheck: false });

    return [
      form(subscribe, address, h('button', { className: 'primary', id: 'submit' }, t('Subscribe'))),
      h('p', 'quiet', t('The server fetches new episodes every hour. It stores the address encrypted.')),
      fromFiles(signal),
    ];
  });
  element.querySelector('input')?.focus();
}

/**
 * The buttons that choose files, with the progress of what they start.
 * @param {AbortSignal} signal
 */
function fromFiles(signal) {
  const status = h('p', { id: 'adding-status', role: 'status' });
  const problems = h('div', { id: 'adding-problems', role: 'alert' });
  const actions = h('div', 'actions');
  /** @type {Report} */
  const report = {
    signal,
    say: (text) => write(status, text),
    fail: (name, failure) => problems.append(h('p', 'problem', h('bdi', 'strong', name), ' ', explain(failure))),
  };

  /**
   * @param {HTMLInputElement} picker
   * @param {(files: File[], report: Report) => Promise<void>} add
   */
  const connect = (picker, add) => {
    picker.onchange = async () => {
      const files = [...(picker.files ?? [])];
      picker.value = '';
      if (files.length === 0) return;

      signal.addEventListener('abort', reload);
      problems.replaceChildren();
      actions.inert = true;
      await add(files, report).catch((failure) => report.fail(files[0].name, failure));
      actions.inert = false;
    };
    return picker;
  };

  const opml = connect(h('input', { id: 'opml-file', type: 'file', hidden: true }), importOpml);
  const book = connect(h('input', { id: 'book-files', type: 'file', multiple: true, hidden: true }), uploadBook);
  actions.append(
    button(t('Import an OPML file'), () => opml.click(), { glyph: 'list' }),
    button(t('Upload an audiobook'), () => book.click(), { glyph: 'upload' }),
  );
  return h('div', 'contents', actions, status, problems, opml, book);
}

/**
 * @param {File[]} files
 * @param {Report} report
 */
async function importOpml([file], { signal, say, fail }) {
  const feeds = file.size > OPML_BYTES_MAX ? [] : feedsIn(await xmlText(file));
  if (feeds.length === 0) throw new Error(t('This file lists no feeds. Export your subscriptions as OPML.'));

  let count = 0;
  for (const [index, { url, title }] of feeds.entries()) {
    if (signal.aborted) return;
    say(t('Adding {{number}} of {{total}}. Keep this open.', { number: index + 1, total: feeds.length }));
    try {
      await rpc('Subscriptions/Subscribe', { url });
      count += 1;
    } catch (failure) {
      fail(title || t('Feed {{number}}', { number: index + 1 }), failure);
    }
  }
  say(plural(count, 'Subscribed to {{count}} podcast', 'Subscribed to {{count}} podcasts'));
}

/**
 * The text of an XML file. `FileReader` follows a byte order mark, then a declared encoding that it knows, then UTF-8.
 * @param {File} file
 * @returns {Promise<string>}
 */
async function xmlText(file) {
  const start = await file.slice(0, DECLARATION_BYTES_MAX).text();
  const reader = new FileReader();
  reader.readAsText(file, DECLARED_ENCODING.exec(start)?.[1]);
  return new Promise((resolve, reject) => {
    reader.onload = () => resolve(String(reader.result));
    reader.onerror = () => reject(reader.error);
  });
}

/**
 * The distinct feeds of an OPML file. Many apps write malformed XML, such as bare ampersands, so the tolerant HTML
 * parser reads it. The parsed document is inert, and only its attributes are read.
 * @param {string} text
 */
function feedsIn(text) {
  // In HTML, an empty `<title/>` would have no end.
  const html = text.replace(/<title\s*\/>/gi, '');
  const parsed = new DOMParser().parseFromString(html, 'text/html');

  /** @type {Map<string, string>} */
  const titles = new Map();
  for (const outline of parsed.querySelectorAll('outline')) {
    const url = outline.getAttribute('xmlUrl')?.trim();
    const title = outline.getAttribute('text') ?? outline.getAttribute('title') ?? '';
    if (url) titles.set(url, title.includes('://') ? '' : title);
  }
  return [...titles].map(([url, title]) => ({ url, title }));
}

/**
 * Uploads files as the parts of books.
 * @param {File[]} files
 * @param {Report} report
 */
async function uploadBook(files, { signal, say, fail }) {
  const parts = files.toSorted((one, other) => one.name.localeCompare(other.name, 'en', { numeric: true }));
  const sorter = new BookSorter(parts, await ownBooks());
  let count = 0;

  for (const [index, file] of parts.entries()) {
    const step = t('Adding {{number}} of {{total}}. Keep this open.', { number: index + 1, total: parts.length });
    say(step);
    try {
      if ((await lengthSecs(file)) > PART_SECS_REFUSED) throw tooLong();

      const progress = (/** @type {number} */ share) => say(`${step} ${Math.round(100 * share)}%`);
      const uploaded = await upload(nodes, file, progress, signal);
      const { track, title } = uploaded;
      const place = sorter.place(file, uploaded);
      if (place) await rpc('Podcasts/Change', { keep: { ...place, track, title, book: true, from_tags: true } });
      count += 1;
    } catch (failure) {
      if (signal.aborted) return;
      fail(file.name, forBook(failure));
    }
  }
  say(plural(count, 'Added {{count}} part', 'Added {{count}} parts'));
}

/** The books that the user has uploaded. Those of the shared library have no key. */
async function ownBooks() {
  const { shows } = await rpc('Podcasts/List', { limit: 1 });
  /** @type {import('./books.js').KnownBook[]} */
  const books = [];
  for (const { id, key, title } of shows.filter((show) => show.book && show.key)) {
    const parts = await partsOf(id);
    books.push({ key, title, tracks: new Map(parts.map(({ number = 0, track = '' }) => [number, track])) });
  }
  return books;
}

/**
 * The length of a file by its headers, or 0 if this browser can't tell.
 * @param {File} file
 */
async function lengthSecs(file) {
  const url = URL.createObjectURL(file);
  const audio = h('audio', { preload: 'metadata', src: url });
  await new Promise((resolve) => {
    audio.onloadedmetadata = resolve;
    audio.onerror = resolve;
    setTimeout(resolve, METADATA_TIMEOUT_MS);
  });

  const secs = Number.isFinite(audio.duration) ? audio.duration : 0;
  audio.removeAttribute('src');
  audio.load();
  URL.revokeObjectURL(url);
  return secs;
}

/**
 * The node's refusal of a long file speaks of a song, and gives no advice.
 * @param {unknown} failure
 */
function forBook(failure) {
  return /** @type {import('../../api.js').Failure} */ (failure).phrase?.id === 'long_song' ? tooLong() : failure;
}

function tooLong() {
  return new Error(
    t('A file may last at most six hours. Split it into parts, or add it in a terminal with “jam podcast add”.'),
  );
}
