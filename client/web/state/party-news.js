// Turns a room's news into lines that a wall has time to show. Pure.

import { COMMA, list, plural, t } from '../ui/language.js';
import { listTitle } from './list-titles.js';

/** The most people or songs that one line names. */
const NAMED_MAX = 3;

/** @typedef {{by: string, group: number, group_title: string, group_title_kind: string, song: {title: string}}} Request */

/**
 * Such as "Ann, Bo, Cy and 4 others".
 * @param {string[]} names
 */
function listed(names) {
  if (names.length <= NAMED_MAX + 1) return list(names);
  const values = { names: names.slice(0, NAMED_MAX).join(COMMA) };
  return plural(names.length - NAMED_MAX, '{{names}} and {{count}} other', '{{names}} and {{count}} others', values);
}

/** Collects news. A burst becomes one line, so the wall never falls behind. */
export class News {
  /** @type {Set<string>} */
  #known = new Set();
  /** @type {string[]} */
  #arrivals = [];
  /** @type {Request[]} */
  #requests = [];
  #wasArrival = false;

  /**
   * @param {string[]} names Each is announced once.
   * @param {boolean} isQuiet Set if they arrived before the wall opened.
   */
  seePeople(names, isQuiet = false) {
    const fresh = names.filter((name) => this.#isNew(`person ${name}`));
    if (!isQuiet) this.#arrivals.push(...fresh);
  }

  /**
   * @param {Request[]} requests An album counts once.
   * @param {boolean} isQuiet
   */
  seeRequests(requests, isQuiet = false) {
    // The row is no part of the key, because it changes when a plain queue repeats.
    const fresh = requests.filter(({ by, group, song }) => this.#isNew(`request ${by}\n${group || song.title}`));
    if (!isQuiet) this.#requests.push(...fresh);
  }

  /**
   * The next line. Arrivals and requests take turns.
   * @returns {{by: string, text: string} | null}
   */
  take() {
    const isTurnOfRequests = this.#wasArrival && this.#requests.length > 0;
    this.#wasArrival = this.#arrivals.length > 0 && !isTurnOfRequests;
    if (this.#wasArrival) {
      const names = this.#arrivals.splice(0);
      const text = plural(names.length, '{{names}} joined', '{{names}} joined', { names: listed(names) });
      return { by: names[0], text };
    }

    const taken = this.#requests.splice(0, this.#requests.length > NAMED_MAX ? Infinity : 1);
    if (taken.length === 0) return null;

    const [{ by, group_title: group, group_title_kind: kind, song }] = taken;
    if (taken.length === 1) {
      const values = { name: by, title: group ? listTitle(group, kind) : song.title };
      return {
        by,
        text: values.title ? t('{{name}} requested {{title}}', values) : t('{{name}} requested a song', values),
      };
    }

    const requesters = new Set(taken.map((request) => request.by));
    const text = plural(taken.length, '{{count}} new request from {{names}}', '{{count}} new requests from {{names}}', {
      names: listed([...requesters]),
    });
    return { by, text };
  }

  /** @param {string} key */
  #isNew(key) {
    if (this.#known.has(key)) return false;
    this.#known.add(key);
    return true;
  }
}
