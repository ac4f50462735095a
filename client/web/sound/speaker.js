// This page as one of an account's speakers: it stays listed, takes part in hand-offs, and obeys the remote volume.
//
// The new speaker chooses the instant, and fades in whether or not its call is answered. The old speaker fades out only
// once the hand-off is committed. So a late message makes both play, and never neither.

import { keepInTab, recallInTab } from '../kept.js';
import { randomHex } from '../net/random.js';

/** @import {Failure} from '../api.js' */
/** @import {Exact, Request} from '../calls.js' */
/** @typedef {import('../wire.js').Speaker} SpeakerRow */
/** @typedef {'Adjust' | 'Attach' | 'Detach' | 'Send' | 'SetSleep' | 'Take' | 'Watch'} Method */

/**
 * A call that is due. `settle` clears the reason for it, so that it is not repeated.
 * @typedef {{[Name in Method]: {method: Name, request: Request<`Speakers/${Name}`>, settle?: () => unknown}}[Method]}
 *   Step
 */

/**
 * @typedef {object} SpeakerEvents
 * @property {() => void} onChange
 * @property {(percent: number, muted: boolean) => void} onVolume Another device has set this page's volume.
 * @property {(room: string) => void} onRoom This page was asked to play another room. Open that room, and call `enter`.
 * @property {(failure: Failure) => void} onFailure
 * @property {(takeover: import('../wire.js').Takeover) => void} onTakeover Called with each list for an hour after a
 *   takeover.
 */

/** Time for the commit, and for busy machines. */
const MARGIN_MS = 100;
const LEAD_MS_MAX = 3_000;
/** After this long without word from a leader, shared time may have stepped back unnoticed. */
const UNHEARD_NS_MAX = 3e9;
const RETRY_MS = { later: 500, refused: 30_000 };

const sleep = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));

export class Speaker {
  id = randomHex(8);
  /** The account's speakers, this one included. @type {SpeakerRow[]} */
  list = [];
  /** The account's own house speakers, and those shared with it. @type {import('../wire.js').HouseSpeaker[]} */
  house = [];
  /** The room in which the account listens. It is empty if there is none. */
  room = '';
  /** The account's sleep timer, which the cluster ends. @type {import('../wire.js').SleepTimer | null} */
  sleep = null;
  /** The account's alarm that rings or is snoozed. @type {import('../wire.js').Alarm | null} */
  alarm = null;
  #nodes;
  #player;
  #events;
  /** @type {string | null} */
  #entered = null;
  #revision = 0;
  /** The revision of the last list that had this speaker. */
  #listedRevision = 0;
  #level = { volume: 100, muted: false };
  /**
   * Volumes that were set here and are not confirmed, by speaker.
   * @type {Map<string, {volume: number, muted: boolean}>}
   */
  #levels = new Map();
  /** Set while this page wants to take the sound as soon as it is ready. @type {{also: boolean} | null} */
  #pendingTake = null;
  /** @type {{speaker: string, take: number, at_ms: number, also: boolean, delay_ms: number} | null} */
  #taking = null;
  /** Whether `#taking` names an instant of the past, and so must wait for the fade-in. */
  #isBackdated = false;
  #takes = 0;
  #wasOn = false;
  #isCalling = false;
  #isWatching = false;
  /** The speaker that this tab was before a reload, until its removal has been asked for. */
  #predecessor = recallInTab('speaker');

  /**
   * @param {import('../net/nodes.js').Nodes} nodes
   * @param {import('./player.js').Player} player
   * @param {SpeakerEvents} events
   */
  constructor(nodes, player, events) {
    this.#nodes = nodes;
    this.#player = player;
    this.#events = events;
    player.onTurn = () => this.#step();
    // A duplicated tab copies what is kept, so that must never name a page that still runs.
    keepInTab('speaker', '');
    addEventListener('pageshow', () => keepInTab('speaker', ''));
    addEventListener('pagehide', () => {
      if (this.#entered) this.#detachOnExit();
    });
  }

  get sounds() {
    return this.#isOn && this.#player.gate.isOpen;
  }

  /** Whether this page was asked to play, and the browser needs a tap first. */
  get needsTap() {
    return Boolean(this.#own?.asked_room) && ['remote', 'blocked'].includes(this.#player.state);
  }

  /**
   * @param {string | null} room
   * @param {{silent?: boolean}} options With `silent`, the page is a remote until it takes the sound.
   */
  enter(room, { silent = false } = {}) {
    if (room === this.#entered) return;

    const isAsked = this.list.some((row) => row.id === this.id && row.asked_room === room);
    this.#entered = room;
    this.#listedRevision = 0;
    this.#pendingTake = null;
    this.#taking = null;
    this.#wasOn = this.#isOn;
    this.#player.gate.reset(!silent && !isAsked);

    // A caller may leave one room and enter the next at once.
    queueMicrotask(() => this.#step());
    this.#watch();
  }

  /**
   * Moves the sound to this page. Call it inside a tap.
   * @param {{also?: boolean}} options
   */
  here({ also = this.#own?.asked_also ?? false } = {}) {
    if (!this.#isOn) this.#player.gate.reset(false);
    this.#pendingTake = { also };
    this.#player.listen();
  }

  /**
   * Moves the sound to a speaker.
   * @param {string} id
   * @param {{also?: boolean, takeOver?: boolean}} options With `takeOver`, it does so even if somebody else is using
   *   the speaker.
   */
  send(id, { also = false, takeOver = false } = {}) {
    if (id === this.id) this.here({ also });
    else this.#ask('Send', { speaker: id, room: this.#entered ?? this.room, also, take_over: takeOver });
  }

  /** Reads the list now. Outside a room, nothing else reads it. */
  refresh() {
    return this.#call('Watch', { speaker: this.id, revision: 0 });
  }

  /**
   * @param {string} room An empty string turns the timer off.
   * @param {number} afterSecs 0 means after the current song.
   * @param {boolean} mutes
   */
  setSleep(room, afterSecs = 0, mutes = false) {
    return this.#call('SetSleep', { room, after_secs: afterSecs, mutes, request: randomHex(16) });
  }

  /** @param {string} id */
  stop(id) {
    this.#ask('Adjust', { speaker: id, stop: true });
  }

  /**
   * @param {string} id
   * @param {number} percent
   * @param {boolean} muted
   */
  setVolume(id, percent, muted) {
    const level = { volume: Math.round(percent), muted };
    if (id === this.id) this.#level = level;
    this.#levels.set(id, level);
  }

  get #isOn() {
    return this.#player.state !== 'remote';
  }

  get #own() {
    return this.list.find((row) => row.id === this.id && row.room === this.#entered);
  }

  get #isBeforeFadeIn() {
    const { gate } = this.#player;
    return gate.isOpen && (this.#player.nowNs() ?? Infinity) < gate.fromNs;
  }

  async #watch() {
    if (this.#isWatching) return;
    this.#isWatching = true;
    while (this.#entered) {
      try {
        await this.#call('Watch', { speaker: this.id, revision: this.#revision });
      } catch (caught) {
        const failure = /** @type {Failure} */ (caught);
        await sleep(failure.outcome === 'refused' ? RETRY_MS.refused : RETRY_MS.later);
      }
    }
    this.#isWatching = false;
  }

  /** Makes the call that is due, one at a time. */
  async #step() {
    if (this.#isOn && !this.#wasOn && !this.#own?.asked_room) this.#pendingTake ??= { also: true };
    this.#wasOn = this.#isOn;

    const next = this.#isCalling ? null : this.#next();
    if (!next) return;
    const { method, request, settle } = next;

    this.#isCalling = true;
    try {
      await this.#call(method, request);
      if (method !== 'Take') settle?.();
    } catch (caught) {
      const failure = /** @type {Failure} */ (caught);
      const isRefused = failure.outcome === 'refused';
      if (isRefused) settle?.();
      if (isRefused && this.#entered) this.#events.onFailure(failure);
      await sleep(isRefused && !settle ? RETRY_MS.refused : RETRY_MS.later);
    }
    this.#isCalling = false;
  }

  /**
   * The most urgent call, or null if the cluster is up to date.
   * @returns {Step | null}
   */
  #next() {
    const own = this.#own;
    const speaker = this.id;
    const ghost = this.list.find((row) => row.id === this.#predecessor);
    if (ghost) return { method: 'Detach', request: { speaker: ghost.id }, settle: () => (this.#predecessor = null) };
    if (!this.#entered) {
      const isListed = this.list.some((row) => row.id === speaker);
      return isListed ? { method: 'Detach', request: { speaker }, settle: () => this.list.splice(0) } : null;
    }
    if (!own) {
      const request = { speaker, room: this.#entered, sounds: this.sounds, revision: this.#listedRevision };
      return { method: 'Attach', request: { ...request, ...this.#level } };
    }

    const pendingTake = this.#pendingTake ?? (own.asked_room === own.room ? { also: own.asked_also } : null);
    if (pendingTake) this.#taking ??= this.#take(pendingTake.also);
    if (this.#taking) {
      this.#backdateIfOutdated(this.#taking);
      if (this.#isBackdated && this.#isBeforeFadeIn) return null;
      return { method: 'Take', request: this.#taking, settle: () => this.#giveUp() };
    }
    if (own.sounds && !this.#isOn) {
      return { method: 'Adjust', request: { speaker, stop: true, request: randomHex(16) } };
    }

    const [first] = this.#levels;
    if (!first) return null;
    const [id, level] = first;
    const settle = () => {
      // A level that was set during the call still has to be sent.
      if (this.#levels.get(id) === level) this.#levels.delete(id);
    };
    return { method: 'Adjust', request: { speaker: id, ...level, request: randomHex(16) }, settle };
  }

  /**
   * If shared time has stepped back, the planned instant is far ahead. The list's latest one is safe in both epochs.
   * @param {{at_ms: number}} taking
   */
  #backdateIfOutdated(taking) {
    const nowNs = this.#player.nowNs();
    const heardNs = this.#player.report().played_since_ns;
    if (this.#isBackdated || nowNs === null || nowNs - heardNs <= UNHEARD_NS_MAX) return;

    taking.at_ms = Math.max(...this.list.map((row) => row.at_ms)) + 1;
    this.#isBackdated = true;
  }

  #giveUp() {
    this.#taking = null;
  }

  /**
   * Plans a hand-off to this page, and returns its request. Null until the clock, output and song are ready.
   * @param {boolean} also
   */
  #take(also) {
    if (!['playing', 'paused', 'ended'].includes(this.#player.state)) return null;
    const nowNs = this.#player.nowNs();
    const needNs = this.#player.report().need_ns;
    if (nowNs === null || needNs === null) return null;

    const delayMs = Math.max(0, Math.ceil(needNs / 1e6));
    const others = this.list.filter((row) => row.sounds && row.room === this.#entered).map((row) => row.delay_ms);
    const atMs = Math.round(nowNs / 1e6) + Math.min(LEAD_MS_MAX, MARGIN_MS + Math.max(delayMs, ...others));

    if (!also) this.#player.gate.open(atMs * 1e6, nowNs);
    this.#isBackdated = false;
    const wasAsked = !this.#pendingTake;
    this.#pendingTake = null;
    this.#takes += 1;
    return { speaker: this.id, take: this.#takes, at_ms: atMs, also, delay_ms: delayMs, was_asked: wasAsked };
  }

  /**
   * @template {'Send' | 'Adjust'} Name
   * @template {Request<`Speakers/${Name}`>} Given
   * @param {Name} method
   * @param {Exact<Given, Request<`Speakers/${Name}`>>} request
   */
  #ask(method, request) {
    // tsc cannot check a literal that spreads a generic type.
    /** @type {'Send' | 'Adjust'} */
    const name = method;
    /** @type {object} */
    const fields = request;
    this.#call(name, { ...fields, request: randomHex(16) }).catch((failure) => this.#events.onFailure(failure));
  }

  /**
   * Makes a call, and applies the list of speakers in its reply.
   * @template {Method} Name
   * @template {Request<`Speakers/${Name}`>} Given
   * @param {Name} method
   * @param {Exact<Given, Request<`Speakers/${Name}`>>} request
   */
  async #call(method, request) {
    /** @type {`/web/api/Speakers/${Method}`} */
    const path = `/web/api/Speakers/${method}`;
    /** @type {object} */
    const message = request;
    const reply = await this.#nodes.post(path, message);
    const { revision, speakers, room, house = [], takeover, sleep: timer, alarm = null } = reply;
    if (revision < this.#revision) return;

    const isNewAlarm = JSON.stringify(alarm) !== JSON.stringify(this.alarm);
    const isNews = revision > this.#revision || room !== this.room || isNewAlarm;
    const askedBefore = this.#own?.asked_room;
    this.#revision = revision;
    this.list = speakers;
    this.room = room;
    this.house = house;
    this.sleep = timer ?? null;
    this.alarm = alarm;

    if (takeover) this.#events.onTakeover(takeover);
    const own = this.#own;
    if (own) this.#follow(own);
    if (own?.asked_room && own.asked_room !== askedBefore) this.#getReady(own);

    this.#player.turn();
    if (isNews) this.#events.onChange();
  }

  /**
   * Applies this page's row of the list to its gate and its volume.
   * @param {SpeakerRow} own
   */
  #follow(own) {
    this.#listedRevision = this.#revision;
    this.#takes = Math.max(this.#takes, own.take);
    if (this.#taking && this.#taking.take <= own.take) this.#taking = null;

    const atNs = own.at_ms * 1e6;
    if (own.sounds) this.#player.gate.open(atNs, this.#player.nowNs() ?? atNs);
    else if (!this.#taking || this.#taking.also) this.#player.gate.close(atNs);

    if (!this.#levels.has(this.id) && (own.volume !== this.#level.volume || own.muted !== this.#level.muted)) {
      this.#level = { volume: own.volume, muted: own.muted };
      this.#events.onVolume(own.volume, own.muted);
    }
  }

  /**
   * Prepares to play on request. Most browsers let a page play once it has had any tap.
   * @param {SpeakerRow} own
   */
  #getReady(own) {
    const isSilent = !this.#isOn || this.#player.isSuspended;
    if (isSilent && navigator.userActivation?.hasBeenActive) this.#player.listen();
    if (own.asked_room !== own.room) this.#events.onRoom(own.asked_room);
  }

  #detachOnExit() {
    // If this is lost or overtaken, the tab's next page removes the speaker, or else the leader does.
    keepInTab('speaker', this.id);
    this.#nodes.postOnExit('/web/api/Speakers/Detach', { speaker: this.id });
  }
}
