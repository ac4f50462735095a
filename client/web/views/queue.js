// The songs that wait. One drags a song by its grip to move it, and sideways to remove it. Keys and buttons do the same.

import { queue as texts } from '../texts.js';
import { addedBy, changes, command, find, iconButton, lines, make, minutes, tint, toast, write } from './dom.js';

/** @import {Entry} from '../api.js' */

/** Of a row's width: dragged so far sideways, it is removed. */
const REMOVE_SHARE = 0.35;

export class QueueView {
  #room;
  /** @type {Entry[]} */
  #entries = [];
  #hasMore = false;
  /** While a row is held, or its command is under way, the list stands still. */
  #isHeld = false;
  #changed = changes();

  /** @param {import('../net/room.js').Room} room */
  constructor(room) {
    this.#room = room;
  }

  /** @param {Entry[]} entries @param {number} more How many follow that the node has not sent. */
  draw(entries, more) {
    if (this.#isHeld || !this.#changed([entries, more, this.#room.you])) return;
    [this.#entries, this.#hasMore] = [entries, more > 0];
    const focused = find('queue').querySelector(':focus')?.id;
    find('queue').replaceChildren(...entries.map((entry, index) => this.#row(entry, index)));
    if (focused) (document.getElementById(focused) ?? find('open-add')).focus();
    write('queue-rest', more > 0 ? texts.more(more) : entries.length === 0 ? texts.empty : '');
  }

  /** @param {Entry} entry @param {number} index */
  #row(entry, index) {
    const isOwn = this.#room.isYou(entry.added_by);
    const row = make(
      'li',
      {},
      tint(make('span', { className: 'tile' }), entry.track),
      lines(entry.title, entry.artist, addedBy(this.#room, entry), entry.note),
      make('span', { className: 'quiet' }, minutes(entry.length_ms)),
    );
    if (this.#room.may('remove') || (isOwn && this.#room.may('edit_own'))) {
      const button = iconButton('close', texts.remove(entry.title), () => this.#remove(entry));
      row.append(Object.assign(button, { id: `remove-${entry.entry}` }));
      row.onpointerdown = (event) => {
        if (event.button === 0 && !(/** @type {Element} */ (event.target).closest('button'))) this.#swipe(event, row, entry);
      };
    }
    if (this.#room.may('move')) {
      const grip = Object.assign(iconButton('grip', texts.move(entry.title)), { id: `move-${entry.entry}` });
      grip.classList.add('grip');
      grip.setAttribute('aria-describedby', 'move-help');
      grip.onpointerdown = (event) => event.button === 0 && this.#drag(event, row, index);
      grip.onkeydown = (event) => {
        const by = { ArrowUp: -1, ArrowDown: 1 }[event.key];
        if (!by) return;
        event.preventDefault();
        this.#move(index, this.#within(index + by));
      };
      row.append(grip);
    }
    return row;
  }

  /** @param {PointerEvent} down @param {HTMLElement} row @param {number} from */
  async #drag(down, row, from) {
    const rows = /** @type {HTMLElement[]} */ ([...find('queue').children]);
    let to = from;
    const isDropped = await this.#hold(down, row, (_, y) => {
      to = this.#within(from + Math.round(y / row.offsetHeight));
      rows.forEach((other, index) => {
        const way = from < index && index <= to ? -1 : to <= index && index < from ? 1 : 0;
        other.style.translate = `0 ${other === row ? y : way * row.offsetHeight}px`;
      });
    });
    if (isDropped) await this.#move(from, to);
    this.#release();
  }

  /** @param {PointerEvent} down @param {HTMLElement} row @param {Entry} entry */
  async #swipe(down, row, entry) {
    const isDropped = await this.#hold(down, row, (x) => {
      row.style.translate = `${x}px 0`;
      row.classList.toggle('leaving', Math.abs(x) > REMOVE_SHARE * row.offsetWidth);
    });
    if (isDropped && row.classList.contains('leaving')) await this.#remove(entry);
    this.#release();
  }

  /**
   * Follows a pointer until it lets go. Resolves with false if the browser has taken it, to scroll.
   * @param {PointerEvent} down
   * @param {HTMLElement} row
   * @param {(x: number, y: number) => void} moved By so many pixels since it came down.
   * @returns {Promise<boolean>}
   */
  #hold(down, row, moved) {
    this.#isHeld = true;
    row.setPointerCapture(down.pointerId);
    row.onpointermove = ({ pageX, pageY }) => {
      row.classList.add('held');
      moved(pageX - down.pageX, pageY - down.pageY);
    };
    return new Promise((resolve) => {
      row.onpointerup = row.onpointercancel = ({ type }) => {
        row.onpointermove = null;
        resolve(type === 'pointerup');
      };
    });
  }

  #release() {
    [this.#isHeld, this.#changed] = [false, changes()];
    this.#room.dispatchEvent(new Event('change'));
  }

  /** Behind the last row that is shown come songs that this page can't name. @param {number} index */
  #within(index) {
    return Math.max(0, Math.min(this.#entries.length - (this.#hasMore ? 2 : 1), index));
  }

  /** @param {number} from @param {number} to */
  async #move(from, to) {
    if (from === to) return;
    const { entry, title } = this.#entries[from];
    const before = this.#entries[to > from ? to + 1 : to]?.entry ?? 0;
    if (await command(this.#room, { kind: 'move', entry, before })) toast(texts.moved(title, to + 1));
  }

  /** @param {Entry} entry */
  async #remove({ entry, title }) {
    if (await command(this.#room, { kind: 'remove', entry })) toast(texts.removed(title));
  }
}
