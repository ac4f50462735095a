// Keeps the songs here that the room is about to play, and gives the scheduler their samples.

import { decodesOpus } from './opus.js';
import { choose, wants } from './plan.js';
import { Rendition } from './rendition.js';
import { lengthOf } from './timeline.js';

/** @import {Song, Span} from '../api.js' */
/** @import {Want} from './plan.js' */

/** One quality must hold all of a buffer, so two qualities overlap by more than a short one. A long one shrinks while it waits. */
const OVERLAP_NS = 400e6;
/** A buffer may begin a little before the position that is wanted. */
const BEFORE_NS = 20e6;
/** What has been played stays for a seek back. */
const BEHIND_NS = 60e9;
/** So many songs that are no longer wanted keep their first segment. A pause hides what follows, and `back` may come. */
const SPARE_SONGS = 3;
const RETRY_MS = { least: 50, lost: 250, refused: 2_000 };
/** While all fetches fail, the wait grows to this share of the outage so far, up to the wait after a refusal. */
const OUTAGE_SHARE = 0.25;
/** A smaller answer measures the round trip, and not the line. */
const MEASURED_BYTES_MIN = 14_000;
/** A manifest that takes longer, or would without compression, is the first sign of a slow link. */
const SLOW_MANIFEST_MS = 80;
/** What a link counts as until it is measured, if a round trip alone takes that long. */
const DISTANT_KBPS = 150;
/** What stays of the standby rendition when a better one can be fetched in its place. */
const STANDBY_NS = 10e9;
/** From a silence until so much is buffered, the link counts as so much slower. A segment then takes about a second. */
const CATCH_UP = { ns: 15e9, share: 0.4 };
const IMPORT_TIMEOUT_MS = 800;

export class Songs {
  /** By track, the one that was wanted last at the end. Of its renditions, the one that was read last comes first. @type {Map<string, Rendition[]>} */
  #renditions = new Map();
  /** Those that were fetched because the node had no other yet. @type {WeakSet<Rendition>} */
  #standby = new WeakSet();
  /** @type {Want[]} */
  #wants = [];
  /** Paths that are being fetched. @type {Set<string>} */
  #fetching = new Set();
  /** Fetches of PCM, each with its track. They take many seconds on a slow link. @type {Map<AbortController, string>} */
  #fetchingPcm = new Map();
  /** Paths that have just failed. Others go first meanwhile. @type {Set<string>} */
  #resting = new Set();
  /** Null until the browser was tried. @type {boolean | null} */
  #decodesOpus = null;
  #lineKbps = Infinity;
  /** Until then, `#lineKbps` is a guess from small answers. */
  #isMeasured = false;
  #isCatchingUp = false;
  /** Null after a success. @type {number | null} */
  #failingSinceMs = null;
  /** @type {import('./cdn.js').Cdn | undefined} */
  #cdn;
  /** @type {Promise<unknown> | undefined} */
  #cdnLoaded;
  #nodes;
  #wake;
  /** Shows the leader that this page fetches sound, and is worth waiting for. */
  receipt = '';
  /** Kilobits a second of what was read last; 0 is the original. @type {number | null} */
  kbps = null;

  /** @param {import('../net/nodes.js').Nodes} nodes @param {() => void} wake Called when more can be read. */
  constructor(nodes, wake) {
    this.#nodes = nodes;
    this.#wake = wake;
    decodesOpus().then((decodes) => {
      this.#decodesOpus = decodes;
      this.#fetchMore();
    });
  }

  get isFetching() {
    return this.#fetching.size > 0;
  }

  /** While the clock is not known, fetches the manifest that a slow link will begin with. @param {Song} song */
  prepare(song) {
    if (this.#decodesOpus === null || this.#renditions.has(song.track)) return;
    this.#fetchAt(song, 0, choose(song, this.#decodesOpus, 0));
  }

  /** Fetches what these spans need, and drops the rest. @param {Span[]} spans @param {number} nowNs */
  follow(spans, nowNs, roundTripNs = 0) {
    if (this.#lineKbps === Infinity && roundTripNs > SLOW_MANIFEST_MS * 1e6) this.#lineKbps = DISTANT_KBPS;
    this.#wants = wants(spans, nowNs, (song) => this.#choose(song), this.#lineKbps);
    const wantsOf = (/** @type {string} */ track) => this.#wants.filter((want) => want.song.track === track);
    const all = [...this.#renditions];
    const spare = all.filter(([track]) => wantsOf(track).length === 0).slice(-SPARE_SONGS);
    this.#renditions = new Map([...spare, ...all.filter(([track]) => wantsOf(track).length > 0)]);
    this.#renditions.forEach((renditions, track) => renditions.forEach((it) => dropUnwanted(it, wantsOf(track))));
    for (const [abort, track] of this.#fetchingPcm) {
      if (!wantsOf(track).some(({ song }) => this.#choose(song).isPcm)) abort.abort();
    }
    for (const want of this.#wants) this.#replaceStandby(want);
    this.#fetchMore();
    this.#decodeHeads();
  }

  /** Makes way for a better rendition, once the node has one that the link carries. @param {Want} want */
  #replaceStandby({ song, fromNs }) {
    const rendition = this.#renditions.get(song.track)?.find((it) => this.#standby.has(it));
    if (!rendition || this.#choose(song).quality === `${song.renditions[0]}`) return;
    this.#standby.delete(rendition);
    for (const index of rendition.held.keys()) {
      if (rendition.startOf(index) > fromNs + STANDBY_NS) rendition.held.delete(index);
    }
  }

  /** Null while the samples are on their way. @param {Song} song @param {number} fromNs @param {number} toNs */
  read(song, fromNs, toNs) {
    const [all, rendition] = [this.#renditions.get(song.track), this.#holding(song, fromNs, toNs)];
    if (!all || !rendition) return null;
    all.unshift(...all.splice(all.indexOf(rendition), 1));
    this.kbps = Number(rendition.path.split('/').at(-1)) || 0;
    return rendition.read(fromNs, toNs);
  }

  /** The position up to which a song is here without a hole. @param {Song} song @param {number} ns */
  heldUntil(song, ns) {
    const renditions = this.#renditions.get(song.track) ?? [];
    for (let fromNs = ns; ; ) {
      const untilNs = Math.max(fromNs, ...renditions.map((rendition) => rendition.heldUntil(fromNs)));
      if (untilNs === Infinity || untilNs - OVERLAP_NS <= fromNs) return untilNs;
      fromNs = untilNs - OVERLAP_NS;
    }
  }

  /** Where a song stands still or is about to begin, its first sound is decoded before a key asks for it. */
  #decodeHeads() {
    for (const { song, fromNs } of this.#wants.filter((want) => want.isHead).slice(0, 2)) {
      this.#holding(song, fromNs, fromNs)?.read(fromNs, fromNs);
    }
  }

  /** @param {Song} song @param {number} fromNs @param {number} toNs */
  #holding(song, fromNs, toNs) {
    return this.#renditions.get(song.track)?.find((rendition) => rendition.holds(fromNs, toNs));
  }

  /** @param {Song} song */
  #choose(song) {
    return choose(song, this.#decodesOpus === true, this.#lineKbps * (this.#isCatchingUp ? CATCH_UP.share : 1));
  }

  /** One fetch runs at a time, so that it has the whole line. What is urgent does not wait for it. */
  #fetchMore() {
    if (this.#decodesOpus === null) return;
    const [due] = this.#wants;
    const bufferedNs = due && !due.isHead ? this.heldUntil(due.song, due.fromNs) - due.fromNs : Infinity;
    this.#isCatchingUp = bufferedNs <= (this.#isCatchingUp ? CATCH_UP.ns : 0);
    for (const { song, fromNs, toNs, isUrgent } of this.#wants) {
      if (this.#fetching.size >= (isUrgent ? 2 : 1)) continue;
      const heldNs = this.heldUntil(song, fromNs - BEFORE_NS);
      if (heldNs < toNs) this.#fetchAt(song, Math.max(fromNs - BEFORE_NS, heldNs - OVERLAP_NS));
    }
  }

  /** @param {Song} song @param {number} ns */
  #fetchAt(song, ns, { quality, isPcm } = this.#choose(song)) {
    const path = `/audio/${song.track}/${quality}`;
    const all = this.#renditions.get(song.track) ?? [];
    this.#renditions.set(song.track, all);
    const rendition = all.find((rendition) => rendition.path === path && rendition.isPcm === isPcm);
    const beganMs = performance.now();
    const kbpsOf = (/** @type {ArrayBuffer} */ bytes) => (8 * bytes.byteLength) / Math.max(1, performance.now() - beganMs);
    if (!rendition) {
      return this.#fetch(`${path}/manifest.json`, ({ bytes, headers }) => {
        const manifest = JSON.parse(new TextDecoder().decode(bytes));
        all.push(new Rendition(path, manifest, isPcm, (succeeds) => (succeeds ? this.#wake() : this.#giveUpOpus())));
        all[all.length - 1].headers = headers;
        if (!isPcm && song.renditions.length === 1) this.#standby.add(all[all.length - 1]);
        const sentShare = Number(headers.get('content-length')) / bytes.byteLength || 1;
        const isSlow = this.#isCatchingUp && performance.now() - beganMs > SLOW_MANIFEST_MS * sentShare;
        if (isSlow && this.#lineKbps === Infinity) this.#lineKbps = kbpsOf(bytes) * sentShare;
      });
    }
    const index = rendition.firstMissing(ns);
    const getPcm = () => this.#getPcm(song, rendition.pathOf(index));
    const get = rendition.headers.has('jam-cdn') ? () => this.#fromCdn(rendition, index) : isPcm ? getPcm : undefined;
    this.#fetch(rendition.pathOf(index), ({ bytes, headers }) => {
      rendition.held.set(index, bytes);
      this.receipt = headers.get('jam-receipt') ?? this.receipt;
      const isLast = index === rendition.manifest.segments.length - 1;
      if (!isLast && bytes.byteLength >= MEASURED_BYTES_MIN) this.#measure(kbpsOf(bytes));
      else if (!this.#isMeasured) this.#lineKbps = Math.max(this.#lineKbps, kbpsOf(bytes));
    }, get).then((code) => {
      // The node has made this rendition anew.
      if (code === 'manifest_changed') this.#renditions.delete(song.track);
    });
  }

  /** It is cancelled once the song has Opus or is no longer wanted. @param {Song} song @param {string} path */
  #getPcm(song, path) {
    const abort = new AbortController();
    this.#fetchingPcm.set(abort, song.track);
    return this.#nodes.get(path, abort.signal).finally(() => this.#fetchingPcm.delete(abort));
  }

  /** @param {Rendition} rendition @param {number} index */
  async #fromCdn(rendition, index) {
    const bufferedMs = () => {
      const [want] = this.#wants;
      return want ? (Math.min(lengthOf(want.song), this.heldUntil(want.song, want.fromNs)) - want.fromNs) / 1e6 : 0;
    };
    await (this.#cdnLoaded ??= new Promise((resolve) => {
      import('./cdn.js').then(({ Cdn }) => resolve((this.#cdn = new Cdn(this.#nodes, bufferedMs))), resolve);
      setTimeout(resolve, IMPORT_TIMEOUT_MS);
    }));
    return (await this.#cdn?.segment(rendition, index)) ?? this.#nodes.get(rendition.pathOf(index));
  }

  /**
   * Returns the code of its failure, if it fails. It is tried again for as long as it is wanted.
   * @param {string} path
   * @param {(answer: {bytes: ArrayBuffer, headers: Headers}) => void} take
   * @param {() => Promise<{bytes: ArrayBuffer, headers: Headers}>} get
   */
  async #fetch(path, take, get = () => this.#nodes.get(path)) {
    if (this.#fetching.has(path) || this.#resting.has(path)) return null;
    this.#fetching.add(path);
    const failure = await get().then(take).catch((failure) => failure);
    this.#fetching.delete(path);
    if (failure && failure.name !== 'AbortError') {
      this.#resting.add(path);
      const rest = () => this.#resting.delete(path) && this.#fetchMore();
      setTimeout(rest, this.#retryMs(failure));
    } else {
      this.#failingSinceMs = null;
    }
    this.#wake();
    this.#fetchMore();
    this.#decodeHeads();
    return failure?.code;
  }

  /** @param {import('../api.js').Failure} failure */
  #retryMs(failure) {
    this.#failingSinceMs ??= performance.now();
    const backoffMs = Math.min(OUTAGE_SHARE * (performance.now() - this.#failingSinceMs), RETRY_MS.refused);
    return Math.max(RETRY_MS.least, backoffMs, failure.wait_ms || RETRY_MS[failure.outcome === 'refused' ? 'refused' : 'lost']);
  }

  /** A slower line counts at once, and a faster one bit by bit. @param {number} kbps */
  #measure(kbps) {
    this.#lineKbps = kbps < this.#lineKbps || !this.#isMeasured ? kbps : this.#lineKbps + (kbps - this.#lineKbps) / 4;
    this.#isMeasured = true;
  }

  /** The browser's decoder has failed, so the node decodes from now on. */
  #giveUpOpus() {
    this.#decodesOpus = false;
    this.#renditions.clear();
    this.#fetchMore();
  }
}

/** The first segment stays. @param {Rendition} rendition @param {Want[]} kept */
function dropUnwanted(rendition, kept) {
  for (const index of rendition.held.keys()) {
    const [startNs, endNs] = [rendition.startOf(index), rendition.startOf(index + 1)];
    const isKept = kept.some((want) => endNs > want.fromNs - BEHIND_NS && startNs < want.toNs + BEHIND_NS);
    if (!isKept && index > 0) rendition.held.delete(index);
  }
}
