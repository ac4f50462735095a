// A list that can be sorted and filtered. The address holds both, and the browser remembers the order.

import { keep, recall } from '../../kept.js';
import { add } from '../../state/adding.js';
import { setQuery } from '../../state/address.js';
import { changed, isGuest, rpc } from '../../state/app.js';
import { sound } from '../../state/sound.js';
import { visit } from '../../state/visit.js';
import { button, fill, h } from '../../ui/dom.js';
import { VirtualList } from '../../ui/list.js';
import { attempt, toast } from '../../ui/overlays.js';
import { empty, failed } from '../../ui/states.js';
import { fromQuery, isFiltered, NO_FILTERS, PERSONAL_ORDERS, toPlacement, toQuery, toWire } from './arrangement.js';
import { loadRows, queueSongs, SONGS_MAX } from './bulk.js';
import { cells, groupRow } from './columns.js';
import { card, songRow } from './rows.js';
import { toolbar } from './toolbar.js';

/** @import {ListedRow, Row, SongOptions, Source} from '../../types.js' */
/** @import {Arrangement} from './arrangement.js' */

/**
 * @typedef {object} Options
 * @property {string} type Of its rows.
 * @property {Row} within An album, an artist, a genre, a playlist or the library.
 * @property {string} memory Lists with the same one share their remembered order.
 * @property {string[]} orders The first is the default. The empty one is that of the album or the playlist.
 * @property {Source<ListedRow>} [plain] The album or the playlist as it is, with its headings or its unavailable songs.
 * @property {(how: Arrangement) => Source<ListedRow>} [source] Replaces `Browse/Page`.
 * @property {(item: ListedRow, index: number) => HTMLElement} [row]
 * @property {() => HTMLElement} [empty]
 * @property {string} [id] Of the list's element.
 */

/** Safari limits how often the address may change. */
const ADDRESS_DELAY_MS = 300;
const seed = Math.floor(Math.random() * 2 ** 31);
/** How each list was arranged when this page last started it. @type {Map<string, string>} */
const started = new Map();

export class ArrangedList {
  element = h('div', 'arranged');
  /** @type {VirtualList<ListedRow> | null} */
  list = null;
  /** @type {import('../../wire.js').Initial[]} */
  initials = [];
  /** Without headings. */
  total = 0;
  #body = h('div', '');
  #life = new AbortController();
  #timer = 0;
  #context;
  #toolbar;

  /** @param {import('../../types.js').Context} context @param {Options} options */
  constructor(context, options) {
    this.#context = context;
    this.options = options;
    this.orders = options.orders.filter((order) => !isGuest() || !PERSONAL_ORDERS.includes(order));
    /** What the user has chosen. */
    this.wanted = fromQuery(context.query, this.orders, recall(`order.${options.memory}`) ?? '', seed);
    /** What the rows show. It lags behind while they load. */
    this.shown = this.wanted;
    this.#toolbar = toolbar(this);
    this.element.append(this.#toolbar.element, this.#body);
    context.signal.addEventListener('abort', () => this.#life.abort());
    if (!started.has(options.within.id)) this.#noteStart();
  }

  get isGrid() {
    return this.options.type !== 'song' && recall(`layout.${this.options.type}`) !== 'list';
  }

  /** Whether it shows an album or a playlist as it is. */
  get isPlain() {
    return isPlain(this.shown);
  }

  /** If so, *Play* starts it anew instead of resuming it. */
  get isRearranged() {
    return started.get(this.options.within.id) !== JSON.stringify(this.shown);
  }

  /** Loads the first rows. Rejects with a failure. */
  async start() {
    await this.#load();
    return this;
  }

  /** Loads one list at a time, so that fast typing skips those in between. @param {Partial<Arrangement>} change */
  async arrange(change) {
    this.wanted = { ...this.wanted, ...change };
    if ('reverse' in change)
      keep(`order.${this.options.memory}`, `order=${this.wanted.order}${change.reverse ? '&reverse' : ''}`);
    clearTimeout(this.#timer);
    if (change.words) this.#timer = setTimeout(() => this.saveAddress(), ADDRESS_DELAY_MS);
    else this.saveAddress();
    if (this.element.ariaBusy) return;
    this.element.ariaBusy = 'true';
    for (let loaded; loaded !== this.wanted && !this.#context.signal.aborted; ) {
      loaded = this.wanted;
      await this.#load().catch((failure) =>
        fill(
          this.#body,
          failed(failure, () => this.arrange({})),
        ),
      );
    }
    this.element.ariaBusy = null;
  }

  toggleLayout() {
    keep(`layout.${this.options.type}`, this.isGrid ? 'list' : 'grid');
    this.arrange({});
  }

  saveAddress() {
    const { signal, query } = this.#context;
    if (!signal.aborted)
      setQuery({ ...toQuery(this.wanted), within: query.get('within') ?? '', role: query.get('role') ?? '' });
  }

  /** Plays or queues the songs that are shown. @param {import('../../state/adding.js').When} when */
  play(when, shuffle = false) {
    const [{ within }, how] = [this.options, this.shown];
    if (this.total === 0) return toast('No songs match the filters');
    this.#noteStart();
    if (shuffle || !PERSONAL_ORDERS.includes(how.order))
      return add(within, { when, shuffle, ...toPlacement(how, within.type === 'playlist') });
    if (when === 'now') sound.listenIfAlone();
    const title =
      this.total > SONGS_MAX ? `The first ${SONGS_MAX.toLocaleString('en')} of ${within.title}` : within.title;
    return attempt(async () => queueSongs(await loadRows(this.#source(how), SONGS_MAX), when, title));
  }

  /** A row from which the list plays on as it is shown. @param {ListedRow} song @param {number} index @param {SongOptions} [more] */
  songRow(song, index, more) {
    const [{ within }, how] = [this.options, this.shown];
    const onward = PERSONAL_ORDERS.includes(how.order)
      ? { from: { among: { title: within.title, songs: this.#source(how), index } } }
      : { within, from: { ...toPlacement(how, within.type === 'playlist'), first_entry: song.entry } };
    const row = songRow(song, { ...onward, columns: cells(song, how), ...more });
    row.firstChild?.addEventListener('click', () => visit.isJam || this.#noteStart());
    return row;
  }

  #noteStart() {
    started.set(this.options.within.id, JSON.stringify(this.shown));
  }

  /** @param {Arrangement} how @returns {Source<ListedRow>} */
  #source(how) {
    const { type, within, plain, source } = this.options;
    if (source) return source(how);
    if (plain && isPlain(how)) return plain;
    const role = type === 'artist' && !how.all && !how.liked ? 'main' : (this.#context.query.get('role') ?? '');
    const request = { type, within: within.id, role, arrangement: toWire(how), room: isGuest() ? visit.code : '' };
    return async (offset, limit) => {
      const { entries, total, initials } = await rpc('Browse/Page', { ...request, offset, limit });
      return { rows: entries.map(({ row, ...more }) => ({ ...row, ...more })), total, initials };
    };
  }

  /** The old rows stay until the new ones are there. */
  async #load() {
    const [how, life, { isGrid }] = [this.wanted, new AbortController(), this];
    const source = this.#source(how);
    const first = await source(0, VirtualList.PAGE_ROWS);
    if (this.#context.signal.aborted) return;
    this.#life.abort();
    [this.#life, this.shown] = [life, how];
    const [none, unread] = [h('div', ''), [first]];
    /** @type {Source<ListedRow>} */
    const counting = async (offset, limit) => {
      const page = unread.pop() ?? (await source(offset, limit));
      if (life.signal.aborted) return page;
      [this.total, this.initials] = [page.total - (page.headings ?? 0), page.initials ?? []];
      fill(none, page.total === 0 && this.#empty());
      this.#toolbar.draw();
      return page;
    };
    /** @param {ListedRow} item @param {number} index */
    const usual = (item, index) =>
      item.type === 'song' ? this.songRow(item, index) : isGrid ? card(item) : groupRow(item, how);
    this.list = await new VirtualList({
      signal: life.signal,
      source: counting,
      row: this.options.row ?? usual,
      isGrid,
    }).start();
    if (this.options.id) this.list.element.id = this.options.id;
    const scroller = this.element.closest('.scroller');
    const topPx = Math.min(scroller?.scrollTop ?? 0, this.element.offsetTop);
    // A shorter list would pull the filter away from under the user's eyes.
    this.element.style.minHeight =
      scroller && topPx > 0 ? `${scroller.clientHeight + topPx - this.element.offsetTop}px` : '';
    fill(this.#body, this.list.element, none);
    scroller?.scrollTo(0, topPx);
    this.list.draw();
    changed();
  }

  #empty() {
    if (!isFiltered(this.shown)) return this.options.empty?.();
    const clear = button('Clear the filters', () => this.arrange(NO_FILTERS));
    return empty('search', `No ${this.options.type}s match`, 'Try fewer words or filters.', clear);
  }
}

/** @param {Arrangement} how */
const isPlain = (how) => !how.order && !how.reverse && !isFiltered(how);
