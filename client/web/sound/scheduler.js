// Turns spans into buffers that begin at whole frames of the output, and takes back those that a command overtakes. Pure.
//
// The playhead is an output frame and the shared time that is rendered there. Each buffer is resampled a little faster or
// slower, so that this time stays near the one at which the frame really sounds.

import { applyFades } from './fades.js';
import { resample } from './resampler.js';
import { Scratch } from './scratch.js';
import { endOf, firstDifference, playsToEnd, positionAt, sounding, spanAt } from './timeline.js';

/** @import {Song, Span} from '../api.js' */
/** @import {Samples} from './resampler.js' */

/** Each buffer costs the browser time until it has ended. So they grow to nearly half of what is scheduled, up to `max`. */
const BUFFER_SECS = { min: 0.25, max: 2 };
/** The first buffer after a cut is short, so that it is ready sooner. */
const FIRST_BUFFER_SECS = 0.1;
const BUFFERS_A_TURN = 2;
/** As in `jam join`: too short to be heard as a fade, long enough not to click. */
const FADE_SECS = 0.005;
/** The resampler rings beyond a song's ends. Two songs overlap by so much, and their sum has no seam. */
const RING_SECS = 0.003;
/** If the next buffer is still missing so shortly before it is due, the sound fades out. It is more than one turn. */
const STARVING_SECS = 0.08;
/** An error is steered away in about a second, or in one longer buffer. At 500 ppm at most, which is 0.9 cents. */
const STEER_SECS = 1;
const STEER_MAX = 500e-6;
/** An echo is heard from here on, and to steer it away would take too long. */
const JUMP_NS = 2e6;

/** @typedef {{fadeOut(frame: number, frames: number): void, stop(): void}} Playing */
/**
 * @typedef {object} Sink
 * @property {number} rate Frames a second.
 * @property {() => number} earliest The first frame that can still be changed.
 * @property {(frame: number, channels: Float32Array[]) => Playing | null} play Copies the channels. Null if it is too late for that frame.
 */
/**
 * `read` gives null while the samples are on their way. They last until the next read. `version` tells the qualities of a song apart.
 * @typedef {{read(song: Song, fromNs: number, toNs: number): (Samples & {version: string}) | null}} Source
 */
/**
 * The output's frame 0 sounds at the shared time `originNs`, and each frame lasts `stepNs`. `steps` counts its jumps.
 * @typedef {{originNs: number, stepNs: number, steps: number}} Line
 */
/** `opens`: nothing leads into it. @typedef {{from: number, to: number, opens: boolean, playing: Playing}} Scheduled */

export class Scheduler {
  #sink;
  #lead;
  #fade;
  #scratch = new Scratch();
  /** @type {Span[]} */
  #spans = [];
  /** @type {Line} */
  #line = { originNs: 0, stepNs: 0, steps: -1 };
  /** @type {Scheduled[]} */
  #scheduled = [];
  /** The playhead. */
  #frame = -Infinity;
  #sharedNs = 0;
  /** Of the samples that the next buffer has to continue. Null: it continues nothing. @type {string | null} */
  #version = null;
  /** The playhead after the last span that was rendered to its end. @type {{endNs: number, frame: number, sharedNs: number} | null} */
  #seam = null;
  /** Whether the last turn lacked samples. */
  #waits = false;
  /** Whether the first sound of the latest spans is scheduled, or none is due yet. */
  hasFollowed = true;

  /**
   * @param {Sink} sink
   * @param {Scheduler} [lead] The voice whose songs this one continues. It takes its turns first.
   */
  constructor(sink, lead) {
    this.#sink = sink;
    this.#lead = lead;
    this.#fade = this.#frames(FADE_SECS);
  }

  /**
   * Schedules what is due. Returns whether there is more to do at once.
   * @param {Span[]} spans The same array for as long as nothing has changed.
   * @param {Source} source
   * @param {Line} line
   * @param {number} aheadSecs
   */
  turn(spans, source, line, aheadSecs) {
    const [earliest, before, hasStepped] = [this.#sink.earliest(), this.#spans, line.steps !== this.#line.steps];
    [this.#spans, this.#line] = [spans, line];
    this.#scheduled = this.#scheduled.filter((buffer) => buffer.to > earliest - this.#sink.rate);
    if (hasStepped || this.#frame < earliest || Math.abs(this.errorNs) > JUMP_NS) {
      this.#restart(earliest);
    } else if (spans !== before) {
      this.#revise(firstDifference(before, spans, this.#dueAt(earliest)), earliest);
    }
    const horizon = earliest + this.#frames(aheadSecs);
    this.#waits = false;
    this.hasFollowed &&= spans === before;
    for (let made = 0; made < BUFFERS_A_TURN && this.#frame < horizon && !this.#waits; made += 1) {
      this.#advance(source, horizon);
    }
    this.hasFollowed ||= !this.#waits;
    if (this.#waits && this.#frame - earliest < this.#frames(STARVING_SECS)) this.#backUp();
    return !this.#waits && this.#frame < horizon;
  }

  /** Fades out as soon as it can. The next turn begins anew. */
  silence() {
    this.#cut(this.#sink.earliest());
    this.#frame = -Infinity;
  }

  /** By how much the playhead sounds later than it is due. */
  get errorNs() {
    return this.#dueAt(this.#frame) - this.#sharedNs;
  }

  /** Whether sound is scheduled for an output frame. @param {number} frame */
  soundsAt(frame) {
    return this.#scheduled.some((buffer) => buffer.from <= frame && frame < buffer.to);
  }

  /** What sounds from `changedNs` on is no longer due. @param {number} changedNs @param {number} earliest */
  #revise(changedNs, earliest) {
    if (changedNs > this.#sharedNs) return;
    // What fades out must have been rendered.
    const latest = this.#frame - (this.#version ? this.#fade : 0);
    this.#restart(Math.max(earliest, Math.min(latest, this.#frameAt(changedNs))));
  }

  /** @param {number} frame */
  #restart(frame) {
    this.#cut(frame);
    this.#seam = null;
    [this.#frame, this.#sharedNs] = [frame, this.#dueAt(frame)];
  }

  /** Fades the end of the last buffer out. What follows fades in over it, in phase. */
  #backUp() {
    if (!this.#version) return;
    this.#frame -= this.#fade;
    this.#sharedNs -= this.#fade * this.#line.stepNs;
    this.#cut(this.#frame);
  }

  /** Ramps the buffers that sound at a frame to zero, and stops all later ones. @param {number} frame */
  #cut(frame) {
    this.#version = null;
    this.#scheduled = this.#scheduled.filter((buffer) => {
      const isLater = buffer.from >= frame + (buffer.opens ? -1 : this.#fade);
      if (isLater) {
        buffer.playing.stop();
      } else if (buffer.to > frame) {
        buffer.playing.fadeOut(frame, this.#fade);
        buffer.to = Math.min(buffer.to, frame + this.#fade);
      }
      return !isLater;
    });
  }

  /** Moves the playhead over one buffer, or over a silence. @param {Source} source @param {number} horizon */
  #advance(source, horizon) {
    const span = spanAt(this.#spans, this.#sharedNs);
    const song = sounding(span);
    if (span && song) return this.#render(source, span, song);
    const endNs = span ? endOf(span) : (this.#spans.find((next) => next.from_ns > this.#sharedNs)?.from_ns ?? Infinity);
    this.#frame = Math.max(this.#frame, Math.min(horizon, this.#frameAt(endNs)));
    this.#sharedNs = this.#frame < horizon ? Math.max(endNs, this.#dueAt(this.#frame)) : this.#dueAt(this.#frame);
    if (this.#sharedNs >= endNs) this.#takeOver(endNs);
  }

  /** Continues from the lead's playhead, so that a song changes its voice in phase. @param {number} fromNs */
  #takeOver(fromNs) {
    if (!this.#lead) return;
    const seam = this.#lead.#seam;
    if (seam?.endNs !== fromNs || seam.frame < this.#sink.earliest()) return;
    this.#frame = seam.frame;
    this.#sharedNs = seam.sharedNs;
    this.#lead.#seam = null;
  }

  /** @param {Source} source @param {Span} span @param {Song} song */
  #render(source, span, song) {
    const [from, opens, ring] = [this.#frame, !this.#version, this.#frames(RING_SECS)];
    const secs = opens ? FIRST_BUFFER_SECS : this.#bufferSecs();
    const steer = this.errorNs / 1e9 / Math.max(STEER_SECS, secs);
    const stepNs = this.#line.stepNs * (1 + Math.max(-STEER_MAX, Math.min(STEER_MAX, steer)));
    const left = Math.ceil((endOf(span) - this.#sharedNs) / stepNs);
    const own = Math.min(left, this.#frames(secs));
    const beginsSong = opens && positionAt(span, this.#sharedNs) < 2 * stepNs;
    const before = beginsSong ? Math.max(0, Math.min(ring, from - this.#sink.earliest())) : 0;
    const frames = before + own + (own < left ? 0 : playsToEnd(span) ? ring : this.#fade);
    const positionNs = positionAt(span, this.#sharedNs) - before * stepNs;

    const samples = source.read(song, positionNs, positionNs + frames * stepNs);
    this.#waits = !samples;
    if (!samples) return;
    if (!opens && samples.version !== this.#version) return this.#backUp();
    const gain = 10 ** (song.gain_mb / 2000);
    const channels = this.#scratch.take(frames);
    resample(samples, { rate: this.#sink.rate, positionNs, stepNs, gain }, channels);
    applyFades(span, this.#sharedNs - before * stepNs, stepNs, channels);
    if (opens && !beginsSong) channels.forEach((channel) => fadeIn(channel, this.#fade));
    const playing = this.#sink.play(from - before, channels);
    if (!playing) return this.#restart(this.#sink.earliest());

    this.#scheduled.push({ from, to: from - before + frames, opens, playing });
    this.hasFollowed = true;
    [this.#frame, this.#sharedNs, this.#version] = [from + own, this.#sharedNs + own * stepNs, samples.version];
    if (own < left) return;
    [this.#sharedNs, this.#version] = [Math.max(this.#sharedNs, endOf(span)), null];
    this.#seam = { endNs: endOf(span), frame: this.#frame, sharedNs: this.#sharedNs };
    if (!playsToEnd(span)) this.#cut(this.#frame);
  }

  #bufferSecs() {
    const scheduledSecs = (this.#frame - this.#sink.earliest()) / this.#sink.rate;
    return Math.max(BUFFER_SECS.min, Math.min(BUFFER_SECS.max, (scheduledSecs - BUFFER_SECS.min) / 2));
  }

  /** @param {number} frame */
  #dueAt(frame) {
    return this.#line.originNs + frame * this.#line.stepNs;
  }

  /** The first frame that sounds at or after an instant. @param {number} sharedNs */
  #frameAt(sharedNs) {
    return Math.ceil((sharedNs - this.#line.originNs) / this.#line.stepNs);
  }

  /** @param {number} secs */
  #frames(secs) {
    return Math.round(secs * this.#sink.rate);
  }
}

/** The mirror image of the ramp of `fadeOut`, so that the two add up to one. @param {Float32Array} channel @param {number} frames */
function fadeIn(channel, frames) {
  for (let frame = 0; frame < Math.min(frames, channel.length); frame += 1) channel[frame] *= frame / frames;
}
