// What is new in a room, in lines that a wall has time to show. Pure.

/** Of the people or songs that one line names. */
const NAMED_MAX = 3;

/** @typedef {{by: string, group: number, group_title: string, song: {title: string}}} Request */

/** Such as "Ann, Bo, Cy and 4 others". @param {string[]} names */
function listed(names) {
  const parts =
    names.length > NAMED_MAX + 1 ? [...names.slice(0, NAMED_MAX), `${names.length - NAMED_MAX} others`] : names;
  return [parts.slice(0, -1).join(', '), parts.at(-1)].filter(Boolean).join(' and ');
}

/** Collects news. A rush becomes one line, so the wall never falls behind. */
export class News {
  /** @type {Set<string>} */
  #known = new Set();
  /** @type {string[]} */
  #arrivals = [];
  /** @type {Request[]} */
  #requests = [];
  #wasArrival = false;

  /** @param {string[]} names Each is announced once. @param {boolean} isQuiet They were there before the wall. */
  seePeople(names, isQuiet = false) {
    const fresh = names.filter((name) => this.#isNew(`person ${name}`));
    if (!isQuiet) this.#arrivals.push(...fresh);
  }

  /** @param {Request[]} requests An album counts once. @param {boolean} isQuiet */
  seeRequests(requests, isQuiet = false) {
    // Not by row, which changes when a plain queue repeats.
    const fresh = requests.filter(({ by, group, song }) => this.#isNew(`request ${by}\n${group || song.title}`));
    if (!isQuiet) this.#requests.push(...fresh);
  }

  /** The next line. Arrivals and requests take turns. @returns {{by: string, text: string} | null} */
  take() {
    this.#wasArrival = this.#arrivals.length > 0 && !(this.#wasArrival && this.#requests.length > 0);
    if (this.#wasArrival) {
      const names = this.#arrivals.splice(0);
      return { by: names[0], text: `${listed(names)} joined` };
    }
    const taken = this.#requests.splice(0, this.#requests.length > NAMED_MAX ? Infinity : 1);
    if (taken.length === 0) return null;
    const [{ by, group_title: group, song }] = taken;
    if (taken.length === 1) return { by, text: `${by} requested ${group || song.title || 'a song'}` };
    return { by, text: `${taken.length} new requests from ${listed([...new Set(taken.map((it) => it.by))])}` };
  }

  /** @param {string} key */
  #isNew(key) {
    return this.#known.size < this.#known.add(key).size;
  }
}
