// Decides to which audiobook an uploaded file belongs, and where in it.

/** @import {Uploaded} from '../../net/upload.js' */

/**
 * A book that the user has. `tracks` has the hash of each part, by its number.
 * @typedef {{key: string, title: string, tracks: Map<number, string>}} KnownBook
 */

/** @typedef {{name: string, size: number}} Chosen */

/** A key has this many hexadecimal digits. */
const KEY_DIGITS = 16;
/** Parts are numbered as `jam podcast add` numbers them, so that either can continue a book. */
const FILES_PER_DISC = 5000;
const DISCS_MAX = 6000;
const NUMBERS_PER_FILE = 128;
const DISC_SUFFIX = /^(.*?[^\s\-_,:([])[\s\-_,:([]+(?:cd|dis[ck])\s*(\d+)(?:\s*(?:of|\/)\s*\d+)?[)\]]?$/i;
/** The parameters of the 64-bit hash FNV-1a. */
const FNV_BASIS = 0xcbf29ce484222325n;
const FNV_PRIME = 0x100000001b3n;

/**
 * Sorts one selection of files, which it gets in the order of their names. Files with the same album tag are one book.
 * Without that tag, an M4B file is a book of its own, and all others are one book.
 */
export class BookSorter {
  #known;
  /** Identifies the selection, so that a second upload of it adds no second book. */
  #selection;
  /** By album. @type {Map<string, {key: string, title: string, order: PartOrder}>} */
  #books = new Map();

  /**
   * @param {Chosen[]} files
   * @param {KnownBook[]} known
   */
  constructor(files, known) {
    this.#known = known;
    this.#selection = keyOf(JSON.stringify(files.map(({ name, size }) => [name, size])));
  }

  /**
   * The fields that make an upload a part of its book, or null if that has it already.
   * @param {Chosen} file
   * @param {Uploaded} uploaded
   */
  place(file, uploaded) {
    const { track, title } = uploaded;
    const key = track.slice(0, KEY_DIGITS);
    if (!uploaded.album && /\.m4b$/i.test(file.name)) return { show_key: key, show: title, key, number: 1 };

    const [, album = uploaded.album, discInAlbum] = DISC_SUFFIX.exec(uploaded.album) ?? [];
    const begun = this.#books.get(album);
    const order = begun?.order ?? new PartOrder();
    const number = order.next(Math.max(uploaded.disc, Number(discInAlbum ?? 1)), uploaded.number);

    const book = begun ?? { key: this.#keyFor(album, track, number), title: album || title, order };
    this.#books.set(album, book);
    if (this.#known.some((known) => known.key === book.key && hasTrack(known, track))) return null;
    return { show_key: book.key, show: book.title, key, number };
  }

  /**
   * A file joins a known book of its title that has it already, or that lacks its number.
   * @param {string} album
   * @param {string} track
   * @param {number} number
   */
  #keyFor(album, track, number) {
    const candidates = this.#known.filter(({ title }) => title === album);
    const same = candidates.find((known) => hasTrack(known, track));
    const continued = same ?? candidates.find(({ tracks }) => !tracks.has(number));
    return continued?.key ?? keyOf(this.#selection + album);
  }
}

/** Numbers the files of one book by their tags. Where those repeat or are missing, the order of arrival counts. */
class PartOrder {
  /** How often the track numbers have started over without a new disc number. */
  #restarts = 0;
  #previous = 0;
  /** @type {Set<string>} */
  #seen = new Set();

  /**
   * @param {number} disc From 1.
   * @param {number} tagged 0 without a tag.
   */
  next(disc, tagged) {
    const track = tagged || this.#previous + 1;
    const position = `${disc} ${track}`;
    if (this.#seen.has(position)) {
      this.#restarts += 1;
      this.#seen.clear();
    }
    this.#seen.add(position);
    this.#previous = track;

    const discsBefore = Math.min(disc + this.#restarts, DISCS_MAX) - 1;
    const filesBefore = Math.min(track, FILES_PER_DISC) - 1;
    return (discsBefore * FILES_PER_DISC + filesBefore) * NUMBERS_PER_FILE + 1;
  }
}

/**
 * @param {KnownBook} book
 * @param {string} track
 */
const hasTrack = ({ tracks }, track) => [...tracks.values()].includes(track);

/**
 * A page on plain HTTP has no `crypto.subtle`.
 * @param {string} text
 */
function keyOf(text) {
  let hash = FNV_BASIS;
  for (const byte of new TextEncoder().encode(text)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * FNV_PRIME);
  return hash.toString(16).padStart(KEY_DIGITS, '0');
}
