// The songs that are selected in one list, and the bar that acts on them.

import { mayAdd } from '../../state/adding.js';
import { isGuest } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { fill, h, iconButton, write } from '../../ui/dom.js';
import { counted } from '../../ui/format.js';
import { attempt, menu, toast } from '../../ui/overlays.js';
import { enter } from '../../ui/roving.js';
import { choosePlaylist } from '../playlists/collect.js';
import { deleteUploadsItem } from '../room/delete-upload.js';
import { likeSongs, queueSongs, SONGS_MAX } from './bulk.js';
import { lengthOf, positionOf, rowAt } from './positions.js';

/** @import {ListedRow} from '../../types.js' */
/** @import {MenuItem} from '../../ui/overlays.js' */
/** @import {Position} from './positions.js' */
/** @typedef {{row: ListedRow, index: number}} Chosen */

/** How songs leave the playlist that an `.arranged` element shows. @type {WeakMap<Element, (songs: ListedRow[]) => unknown>} */
export const removers = new WeakMap();

/** A playlist's entry stays selected when somebody moves it. @param {Chosen} chosen */
const keyOf = ({ row, index }) => row.entry || `${index} ${row.id}`;

class Selection {
  /** @type {HTMLElement | null} */
  list = null;
  /** @type {Map<string | number, Chosen>} */
  #chosen = new Map();
  /** Where a range begins, and what was selected besides it. @type {{index: number, others: Chosen[]}} */
  #anchor = { index: 0, others: [] };
  /** Rises with each change, so that a range that is still loading gives way. */
  #version = 0;
  #count = h('b', { role: 'status' });
  #bar = h('section', { id: 'selection', ariaLabel: 'Selected songs' });
  #more = iconButton('more', 'More', (event) => this.openMenu(event), { title: 'More (A)', ariaKeyShortcuts: 'A' });

  /** In the order of the list. */
  get songs() {
    return [...this.#chosen.values()].sort((a, b) => a.index - b.index).map(({ row }) => row);
  }

  /** @param {Position} position */
  has(position) {
    return position.list === this.list && this.#chosen.has(keyOf(position));
  }

  /** @param {Position} position */
  toggle({ list, row, index }) {
    this.#enter(list, index);
    if (!this.#chosen.delete(keyOf({ row, index }))) add(this.#chosen, { row, index });
    this.#anchor = { index, others: [...this.#chosen.values()] };
    this.#changed();
  }

  /** Selects from the last toggled row to `to`. @param {HTMLElement} list @param {number} to @param {number} from Applies if there is no such row. */
  async extend(list, to, from = to) {
    this.#enter(list, from);
    const [version, { index: first, others }] = [this.#version, this.#anchor];
    const [chosen, step] = [new Map(others.map((it) => [keyOf(it), it])), to < first ? -1 : 1];
    for (let index = first; index !== to + step; index += step) {
      const row = await rowAt(list, index);
      if (version !== this.#version) return;
      if (row && !add(chosen, { row, index })) break;
    }
    this.#chosen = chosen;
    this.#changed();
  }

  /** @param {HTMLElement} list */
  selectAll(list) {
    this.#anchor = { index: 0, others: [] };
    return this.extend(list, lengthOf(list) - 1, 0);
  }

  clear() {
    this.#version += 1;
    this.#chosen.clear();
    this.#changed();
  }

  /** Marks the rows that exist now. */
  draw() {
    const isActive = this.#chosen.size > 0;
    this.list?.classList.toggle('selecting', isActive);
    for (const element of this.list?.querySelectorAll('.song-row') ?? []) {
      const position = positionOf(element);
      const isSelected = element.classList.toggle('selected', !!position && this.has(position));
      element.children[0].ariaPressed = isActive ? `${isSelected}` : null;
    }
  }

  /** Takes the songs out of their playlist, if the user may. */
  get remove() {
    const remove = removers.get(this.list?.closest('.arranged') ?? this.#bar);
    return remove && this.#action(remove);
  }

  /** Opens the menu at the bar, and leaves the focus to return to its row. */
  showActions() {
    this.#more.click();
  }

  /** @param {MouseEvent} event */
  openMenu(event) {
    const { list, remove } = this;
    menu(event, counted(this.#chosen.size, 'song'), [
      ...this.#mainActions(),
      visit.isJam && this.#playNow(),
      mayAdd('next') && ['skip', 'Play next', this.#action((songs) => queueSongs(songs, 'next'))],
      !isGuest() && ['heart', 'Like', this.#action((songs) => likeSongs(songs, true))],
      !isGuest() && ['heart', 'Unlike', this.#action((songs) => likeSongs(songs, false))],
      remove && ['close', 'Remove from this playlist', remove],
      deleteUploadsItem(this.songs),
      list && ['check', 'Select all', () => this.selectAll(list)],
    ]);
  }

  /** @returns {MenuItem} */
  #playNow() {
    return mayAdd('now') && ['play', 'Play now', this.#action((songs) => queueSongs(songs, 'now'))];
  }

  /** In a jam, none of them cuts off a song. @returns {MenuItem[]} */
  #mainActions() {
    return [
      !visit.isJam && this.#playNow(),
      mayAdd() && ['queue', 'Add to the queue', this.#action((songs) => queueSongs(songs, 'end'))],
      !isGuest() && ['add', 'Add to a playlist', () => choosePlaylist(this.songs, () => this.clear())],
    ];
  }

  /** Ends the selection first, so that a second tap does not repeat it. @param {(songs: ListedRow[]) => unknown} run */
  #action(run) {
    return () => {
      const { songs } = this;
      this.clear();
      return songs.length > 0 && run(songs);
    };
  }

  /** @param {HTMLElement} list @param {number} index */
  #enter(list, index) {
    this.#version += 1;
    if (list === this.list) return;
    this.clear();
    [this.list, this.#anchor] = [list, { index, others: [] }];
  }

  #changed() {
    this.draw();
    if (this.#chosen.size === 0) {
      if (this.list && this.#bar.querySelector(':focus-visible')) enter(this.list);
      this.list = null;
      this.#bar.remove();
    } else if (!this.#bar.isConnected) {
      fill(
        this.#bar,
        iconButton('close', 'End the selection', () => this.clear()),
        this.#count,
        this.#mainActions().map(
          (item) => item && iconButton(item[0], item[1], () => attempt(item[2]), { className: 'labelled' }),
        ),
        this.#more,
      );
      document.getElementById('view')?.after(this.#bar);
    }
    write(this.#count, `${this.#chosen.size.toLocaleString('en')} selected`);
  }
}

/** False: the selection is full. @param {Map<string | number, Chosen>} all @param {Chosen} chosen */
function add(all, chosen) {
  const isFull = all.size >= SONGS_MAX && !all.has(keyOf(chosen));
  if (isFull) toast(`You can select ${counted(SONGS_MAX, 'song')} at most`);
  else if (chosen.row.type === 'song' && chosen.row.id) all.set(keyOf(chosen), chosen);
  return !isFull;
}

export const selection = new Selection();
