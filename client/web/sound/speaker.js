// This page as one of an account's speakers: it stays listed, takes part in hand-offs, and obeys the remote volume.
//
// The new speaker chooses the instant and fades in whether or not its call is answered. The old one fades out only on what was
// committed. So a late message makes both sound, never neither.

import { randomHex } from '../net/random.js';

/** @import {Failure} from '../api.js' */
/** @import {Exact, Request} from '../calls.js' */
/** @typedef {import('../wire.js').Speaker} SpeakerRow */
/** @typedef {'Adjust' | 'Attach' | 'Detach' | 'Send' | 'SetSleep' | 'Take' | 'Watch'} Method */
/** @typedef {{[Name in Method]: [method: Name, request: Request<`Speakers/${Name}`>, settle?: () => unknown]}[Method]} Step */

/**
 * @typedef {object} SpeakerEvents
 * @property {() => void} onChange
 * @property {(percent: number, muted: boolean) => void} onVolume This page's volume was set from afar.
 * @property {(room: string) => void} onRoom It was sent the sound of another room: open that, and call `enter`.
 * @property {(failure: Failure) => void} onFailure
 * @property {(takeover: import('../wire.js').Takeover) => void} onTakeover With each list for an hour after it.
 */

/** For the commit, and for busy machines. */
const MARGIN_MS = 100;
const LEAD_MS_MAX = 3_000;
const RETRY_MS = { later: 500, refused: 30_000 };

const sleep = (/** @type {number} */ ms) => new Promise((resolve) => setTimeout(resolve, ms));

export class Speaker {
  id = randomHex(8);
  /** The account's speakers, this one included. @type {SpeakerRow[]} */
  list = [];
  /** The account's own house speakers, and those shared with it. @type {import('../wire.js').HouseSpeaker[]} */
  house = [];
  /** Where the account listens; empty: nowhere. */
  room = '';
  /** The account's sleep timer, which the cluster ends. @type {import('../wire.js').SleepTimer | null} */
  sleep = null;
  #nodes;
  #player;
  #events;
  /** @type {string | null} */
  #entered = null;
  #revision = 0;
  /** Of the last list that had this speaker. */
  #listedRevision = 0;
  #level = { volume: 100, muted: false };
  /** Volumes that were set here and are not confirmed, by speaker. @type {Map<string, {volume: number, muted: boolean}>} */
  #levels = new Map();
  /** It takes the sound once it is ready. @type {{also: boolean} | null} */
  #wish = null;
  /** @type {{speaker: string, take: number, at_ms: number, also: boolean, delay_ms: number} | null} */
  #taking = null;
  #takes = 0;
  #wasOn = false;
  #isCalling = false;
  #isWatching = false;

  /** @param {import('../net/nodes.js').Nodes} nodes @param {import('./player.js').Player} player @param {SpeakerEvents} events */
  constructor(nodes, player, events) {
    this.#nodes = nodes;
    this.#player = player;
    this.#events = events;
    player.onTurn = () => this.#step();
    addEventListener('pagehide', () => this.#entered && this.#detachOnExit());
  }

  get sounds() {
    return this.#isOn && this.#player.gate.isOpen;
  }

  /** It was sent the sound, and the browser wants a tap first. */
  get needsTap() {
    return Boolean(this.#own?.asked_room) && ['remote', 'blocked'].includes(this.#player.state);
  }

  /** @param {string | null} room @param {{silent?: boolean}} options Silent: a remote until it takes the sound. */
  enter(room, { silent = false } = {}) {
    if (room === this.#entered) return;
    const isAsked = this.list.some((row) => row.id === this.id && row.asked_room === room);
    [this.#entered, this.#listedRevision, this.#wish, this.#taking, this.#wasOn] = [room, 0, null, null, this.#isOn];
    this.#player.gate.reset(!silent && !isAsked);
    // A caller may leave one room and enter the next at once.
    queueMicrotask(() => this.#step());
    this.#watch();
  }

  /** Moves the sound to this page. Call it inside a tap. @param {{also?: boolean}} options */
  here({ also = this.#own?.asked_also ?? false } = {}) {
    if (!this.#isOn) this.#player.gate.reset(false);
    this.#wish = { also };
    this.#player.listen();
  }

  /** @param {string} id @param {{also?: boolean, takeOver?: boolean}} options `takeOver`: also if somebody else is using it. */
  send(id, { also = false, takeOver = false } = {}) {
    if (id === this.id) this.here({ also });
    else this.#ask('Send', { speaker: id, room: this.#entered ?? this.room, also, take_over: takeOver });
  }

  /** Reads the list now. Outside a room, nothing else does. */
  refresh() {
    return this.#call('Watch', { speaker: this.id, revision: 0 });
  }

  /** @param {string} room Empty: turns it off. @param {number} afterSecs 0: after the song. @param {boolean} mutes */
  setSleep(room, afterSecs = 0, mutes = false) {
    return this.#call('SetSleep', { room, after_secs: afterSecs, mutes, request: randomHex(16) });
  }

  /** @param {string} id */
  stop(id) {
    this.#ask('Adjust', { speaker: id, stop: true });
  }

  /** @param {string} id @param {number} percent @param {boolean} muted */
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

  async #watch() {
    if (this.#isWatching) return;
    this.#isWatching = true;
    while (this.#entered) {
      await this.#call('Watch', { speaker: this.id, revision: this.#revision }).catch(
        (/** @type {Failure} */ failure) => sleep(failure.outcome === 'refused' ? RETRY_MS.refused : RETRY_MS.later),
      );
    }
    this.#isWatching = false;
  }

  /** Makes the call that is due, one at a time. */
  async #step() {
    if (this.#isOn && !this.#wasOn && !this.#own?.asked_room) this.#wish ??= { also: true };
    this.#wasOn = this.#isOn;
    const next = this.#isCalling ? null : this.#next();
    if (!next) return;
    const [method, request, settle] = next;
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

  /** @returns {Step | null} */
  #next() {
    const [own, speaker] = [this.#own, this.id];
    if (!this.#entered)
      return this.list.some((row) => row.id === speaker) ? ['Detach', { speaker }, () => this.list.splice(0)] : null;
    if (!own)
      return [
        'Attach',
        { speaker, room: this.#entered, sounds: this.sounds, revision: this.#listedRevision, ...this.#level },
      ];
    const wish = this.#wish ?? (own.asked_room === own.room ? { also: own.asked_also } : null);
    if (wish) this.#taking ??= this.#take(wish.also);
    if (this.#taking) return ['Take', this.#taking, () => this.#giveUp()];
    if (own.sounds && !this.#isOn) return ['Adjust', { speaker, stop: true, request: randomHex(16) }];
    const [first] = this.#levels;
    if (!first) return null;
    const [id, level] = first;
    return [
      'Adjust',
      { speaker: id, ...level, request: randomHex(16) },
      () => this.#levels.get(id) === level && this.#levels.delete(id),
    ];
  }

  #giveUp() {
    this.#taking = null;
  }

  /** Null until clock, output and song are ready. @param {boolean} also */
  #take(also) {
    if (!['playing', 'paused', 'ended'].includes(this.#player.state)) return null;
    const [nowNs, needNs] = [this.#player.nowNs(), this.#player.report().need_ns];
    if (nowNs === null || needNs === null) return null;
    const delayMs = Math.max(0, Math.ceil(needNs / 1e6));
    const others = this.list.filter((row) => row.sounds && row.room === this.#entered).map((row) => row.delay_ms);
    const atMs = Math.round(nowNs / 1e6) + Math.min(LEAD_MS_MAX, MARGIN_MS + Math.max(delayMs, ...others));
    if (!also) this.#player.gate.open(atMs * 1e6, nowNs);
    [this.#wish, this.#takes] = [null, this.#takes + 1];
    return { speaker: this.id, take: this.#takes, at_ms: atMs, also, delay_ms: delayMs };
  }

  /**
   * @template {'Send' | 'Adjust'} Name
   * @template {Request<`Speakers/${Name}`>} Given
   * @param {Name} method
   * @param {Exact<Given, Request<`Speakers/${Name}`>>} request
   */
  #ask(method, request) {
    // tsc cannot check a literal that spreads a generic type.
    /** @type {['Send' | 'Adjust', object]} */
    const [name, fields] = [method, request];
    this.#call(name, { ...fields, request: randomHex(16) }).catch((failure) => this.#events.onFailure(failure));
  }

  /**
   * @template {Method} Name
   * @template {Request<`Speakers/${Name}`>} Given
   * @param {Name} method
   * @param {Exact<Given, Request<`Speakers/${Name}`>>} request
   */
  async #call(method, request) {
    /** @type {[`/web/api/Speakers/${Method}`, object]} */
    const [path, message] = [`/web/api/Speakers/${method}`, request];
    const { revision, speakers, room, house = [], takeover, sleep: timer } = await this.#nodes.post(path, message);
    if (revision < this.#revision) return;
    const [isNews, askedBefore] = [revision > this.#revision || room !== this.room, this.#own?.asked_room];
    [this.#revision, this.list, this.room] = [revision, speakers, room];
    this.house = house;
    this.sleep = timer ?? null;
    if (takeover) this.#events.onTakeover(takeover);
    const own = this.#own;
    if (own) this.#follow(own);
    if (own?.asked_room && own.asked_room !== askedBefore) this.#getReady(own);
    this.#player.turn();
    if (isNews) this.#events.onChange();
  }

  /** @param {SpeakerRow} own */
  #follow(own) {
    [this.#listedRevision, this.#takes] = [this.#revision, Math.max(this.#takes, own.take)];
    if (this.#taking && this.#taking.take <= own.take) this.#taking = null;
    const atNs = own.at_ms * 1e6;
    if (own.sounds) this.#player.gate.open(atNs, this.#player.nowNs() ?? atNs);
    else if (!this.#taking || this.#taking.also) this.#player.gate.close(atNs);
    if (!this.#levels.has(this.id) && (own.volume !== this.#level.volume || own.muted !== this.#level.muted)) {
      this.#level = { volume: own.volume, muted: own.muted };
      this.#events.onVolume(own.volume, own.muted);
    }
  }

  /** Most browsers let a page sound once it has had any tap. @param {SpeakerRow} own */
  #getReady(own) {
    const isSilent = !this.#isOn || this.#player.isSuspended;
    if (isSilent && navigator.userActivation?.hasBeenActive) this.#player.listen();
    if (own.asked_room !== own.room) this.#events.onRoom(own.asked_room);
  }

  #detachOnExit() {
    // If this is lost, the leader removes the speaker within seconds.
    this.#nodes.postOnExit('/web/api/Speakers/Detach', { speaker: this.id });
  }
}
