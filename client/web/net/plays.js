// Reports to the cluster what this page has really played, about once a song. It repeats a report until it is
// acknowledged.

/** @import {Failure} from '../api.js' */
/** @typedef {import('../wire.js').HeardSpan} HeardSpan */

/** A little more than a play needs, since a node counts nothing that is ahead of its own clock. */
const ENOUGH_MS = 30_100;
/** A page may be closed without warning. This is the most listening time that it loses then. */
const HOLD_MS = 120_000;
/** The sound counts as stopped if nothing was heard for this long. */
const QUIET_MS = 2_000;
const RETRY_MS = 3_000;
/** A room's listeners all reach 30 s at once, so they spread their calls. */
const SPREAD_MS = 1_000;
const BATCH_SPANS_MAX = 100;

export class PlayReporter {
  #nodes;
  #user;
  /** @type {string | null} */
  #room = null;
  /** @type {HeardSpan[]} */
  #unsent = [];
  #current = { entry: 0, ms: 0 };
  #timer = 0;
  #dueMs = Infinity;
  #notice = '';
  /** Called once for each notice from a node. @type {(text: string) => void} */
  onNotice = () => {};

  /**
   * @param {import('./nodes.js').Nodes} nodes
   * @param {import('../sound/player.js').Player} player
   * @param {() => string} user The name of somebody without a login.
   */
  constructor(nodes, player, user) {
    this.#nodes = nodes;
    this.#user = user;
    player.onHeard = (span) => this.#add(span);
    document.addEventListener('visibilitychange', () => {
      if (document.hidden) this.#flush();
    });
  }

  /** @param {string | null} room */
  enter(room) {
    this.#flush();
    this.#room = room;
    this.#current = { entry: 0, ms: 0 };
  }

  /** @param {HeardSpan} span */
  #add(span) {
    const last = this.#unsent.at(-1);
    const beforeMs = this.#current.entry === span.entry ? this.#current.ms : 0;
    this.#current = { entry: span.entry, ms: beforeMs + span.until_ms - span.from_ms };
    if (last?.entry === span.entry && last.until_ms === span.from_ms) last.until_ms = span.until_ms;
    else this.#unsent.push({ ...span });

    const hasBecomePlay = beforeMs < ENOUGH_MS && this.#current.ms >= ENOUGH_MS;
    const nowMs = performance.now();
    const spreadMs = Math.random() * SPREAD_MS;
    this.#dueMs = Math.min(this.#dueMs, nowMs + spreadMs + (hasBecomePlay ? 0 : HOLD_MS));

    clearTimeout(this.#timer);
    if (nowMs >= this.#dueMs || this.#unsent.length >= BATCH_SPANS_MAX) this.#flush();
    else this.#timer = setTimeout(() => this.#flush(), QUIET_MS + spreadMs);
  }

  #flush() {
    const spans = this.#unsent.splice(0);
    this.#dueMs = Infinity;
    if (this.#room && spans.length > 0) {
      this.#send({ room: this.#room, spans, user: this.#user() }, this.#nodes.person?.id);
    }
  }

  /**
   * @param {import('../calls.js').Request<'Plays/Record'>} batch
   * @param {string | null | undefined} person The listener. A batch is never sent under another login.
   */
  #send(batch, person) {
    if (person !== this.#nodes.person?.id) return;

    const showNotice = ({ notice = '' }) => {
      if (notice && notice !== this.#notice) this.onNotice(notice);
      this.#notice = notice;
    };

    this.#nodes.post('/web/api/Plays/Record', batch).then(showNotice, (/** @type {Failure} */ failure) => {
      const isFinal = failure.outcome === 'refused' && !this.#nodes.isExpired;
      if (!isFinal) setTimeout(() => this.#send(batch, person), Math.max(RETRY_MS, failure.wait_ms ?? 0));
    });
  }
}
