// Turns a room's news into lines that a wall has time to show. Pure.

/** The most people or songs that one line names. */
const NAMED_MAX = 3;

/** @typedef {{by: string, group: number, group_title: string, song: {title: string}}} Request */

/**
 * Such as "Ann, Bo, Cy and 4 others".
 * @param {string[]} names
 */
function listed(names) {
  const parts =
    names.length > NAMED_MAX + 1 ? [...names.slice(0, NAMED_MAX), `${names.length - NAMED_MAX} others`] : names;
  return [parts.slice(0, -1).join(', '), parts.at(-1)].filter(Boolean).join(' and ');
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
      return { by: names[0], text: `${listed(names)} joined` };
    }

    const taken = this.#requests.splice(0, this.#requests.length > NAMED_MAX ? Infinity : 1);
    if (taken.length === 0) return null;

    const [{ by, group_title: group, song }] = taken;
    if (taken.length === 1) return { by, text: `${by} requested ${group || song.title || 'a song'}` };

    const requesters = new Set(taken.map((request) => request.by));
    return { by, text: `${taken.length} new requests from ${listed([...requesters])}` };
  }

  /** @param {string} key */
  #isNew(key) {
    if (this.#known.has(key)) return false;
    this.#known.add(key);
    return true;
  }
}
