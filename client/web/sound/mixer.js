// Schedules the current song and the tail of a crossfade as two voices, which the output adds up. Each has its own
// buffers, so a song that is missing or changes its quality does not hold up the other. Pure.

import { tailsOf } from './fades.js';
import { Scheduler } from './scheduler.js';

/** @import {Span} from '../api.js' */
/** @import {Line, Sink, Source} from './scheduler.js' */

/** What it inherits describes the voice of the current song. */
export class Mixer extends Scheduler {
  #tailVoice;
  /** @type {Span[]} */
  #spans = [];
  /** @type {Span[]} */
  #tails = [];

  /** @param {Sink} sink */
  constructor(sink) {
    super(sink);
    this.#tailVoice = new Scheduler(sink, this);
  }

  /**
   * @param {Span[]} spans
   * @param {Source} source
   * @param {Line} line
   * @param {number} aheadSecs
   */
  turn(spans, source, line, aheadSecs) {
    if (spans !== this.#spans) this.#tails = tailsOf(spans);
    this.#spans = spans;

    const hasMore = super.turn(spans, source, line, aheadSecs);
    return this.#tailVoice.turn(this.#tails, source, line, aheadSecs) || hasMore;
  }

  silence() {
    super.silence();
    this.#tailVoice.silence();
  }
}
