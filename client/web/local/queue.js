// The queue of the songs that this device plays by itself. Pure.

import { plural } from '../ui/language.js';

/**
 * `rank` is the item's position without shuffle.
 * @typedef {{song: import('../types.js').Row, rank: number, isEpisode?: boolean, isRequest?: boolean}} Item
 */

export const ITEMS_MAX = 10_000;

export class LocalQueue {
  repeat = 'off';
  isShuffled = false;
  /** Grows with each edit. */
  revision = 0;

  /**
   * @param {{id: string, title: string}} list
   * @param {Omit<Item, 'rank'>[]} items
   */
  constructor({ id, title }, items, index = 0) {
    this.list = { id, title };
    /** In playing order. @type {Item[]} */
    this.items = items.map((item, rank) => ({ rank, ...item }));
    this.index = index;
  }

  get current() {
    return this.items[this.index];
  }

  get upcoming() {
    return this.items.slice(this.index + 1);
  }

  /**
   * The item that plays after a skip.
   * @returns {Item | undefined}
   */
  get next() {
    return this.items[this.index + 1] ?? (this.repeat === 'all' ? this.items[0] : undefined);
  }

  /** The item that plays when the current song ends. */
  get following() {
    return this.repeat === 'one' ? this.current : this.next;
  }

  /** @param {Item} item */
  jump(item) {
    this.#arrange(this.items, item);
  }

  /**
   * As in a room, requests play before the rest of the list.
   * @param {Item['song'][]} songs
   * @param {boolean} isNext
   */
  request(songs, isNext) {
    if (this.items.length + songs.length > ITEMS_MAX) {
      throw new Error(
        plural(
          ITEMS_MAX,
          'The queue on this device holds {{count}} song.',
          'The queue on this device holds {{count}} songs.',
        ),
      );
    }

    let at = this.index + 1;
    while (!isNext && this.items[at]?.isRequest) at += 1;

    const added = songs.map((song) => ({ song, rank: this.current.rank, isRequest: true }));
    this.insert(added, at);
    return added;
  }

  /**
   * @param {Item[]} items
   * @param {number} at
   */
  insert(items, at) {
    this.#arrange([...this.items.slice(0, at), ...items, ...this.items.slice(at)]);
  }

  /**
   * Removes items, except for the current one.
   * @param {Item[]} items
   */
  remove(items) {
    const gone = new Set(items);
    this.#arrange(this.items.filter((item) => item === this.current || !gone.has(item)));
  }

  /**
   * @param {Item} item
   * @param {Item} [before] Without it, the item moves to the end.
   */
  move(item, before) {
    const others = this.items.filter((other) => other !== item);
    others.splice(before ? others.indexOf(before) : others.length, 0, item);
    this.#arrange(others);
  }

  /**
   * The current song keeps playing, and waiting requests stay next.
   * @param {boolean} isOn
   */
  shuffle(isOn, random = Math.random) {
    const { current } = this;
    const requests = new Set(this.upcoming.filter((item) => item.isRequest));
    const sortKey = (/** @type {Item} */ item) => {
      if (!isOn) return item.rank;
      return item === current ? -1 : random();
    };
    // A request has the rank of the song that played when it was made, and sorts after that song.
    const tieBreak = (/** @type {Item} */ item) => (item.isRequest ? 1 : 0);

    const rest = this.items
      .filter((item) => !requests.has(item))
      .map((item) => ({ item, key: sortKey(item) }))
      .sort((a, b) => a.key - b.key || tieBreak(a.item) - tieBreak(b.item));
    this.isShuffled = isOn;
    this.#arrange(rest.flatMap(({ item }) => (item === current ? [item, ...requests] : [item])));
  }

  /** @param {Item[]} items */
  #arrange(items, current = this.current) {
    this.items = items;
    this.index = items.indexOf(current);
    this.revision += 1;
  }
}
