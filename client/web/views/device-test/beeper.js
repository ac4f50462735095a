// A beep each second, on an output of its own that takes the same way to the speaker as the music.

import { Output } from '../../sound/output.js';
import { elementState, route, saveRoute } from '../../sound/phone.js';
import { clock, player } from '../../state/app.js';
import { visit } from '../../state/visit.js';

const TURN_MS = 50;
/** As far as the player schedules in a hidden page. */
const AHEAD_SECS = 4;
const BEEP = { hz: 880, secs: 0.1, level: 0.2 };

export class Beeper {
  #wasReleased = elementState() === 'released';
  #restoreRoute = saveRoute();
  output = new Output(route, () => this.#turn(), clock.resolutionNs);
  #second = secondWithBeep(this.output.rate);
  #timer = setInterval(() => this.#turn(), TURN_MS);
  /** The first frame that is not scheduled yet. */
  #frame = 0;
  #missedFrames = 0;
  #isClosed = false;

  /** The time that the output has run, without the gaps in which the page scheduled nothing. */
  playedSecs() {
    this.#turn();
    return this.output.context.currentTime - this.#missedFrames / this.output.rate;
  }

  /** Gives the phone's media element back to the player. */
  close() {
    if (this.#isClosed) return;
    this.#isClosed = true;
    clearInterval(this.#timer);
    this.output.close();

    this.#restoreRoute();
    const isMusicDue = player.state !== 'remote' && visit.isPlaying;
    if (this.#wasReleased && !isMusicDue) player.release();
    else player.wake();
  }

  #turn() {
    const { output } = this;
    if (this.#isClosed) return;
    output.look();

    const earliest = output.earliest();
    this.#missedFrames += Math.max(0, earliest - this.#frame);
    this.#frame = Math.max(this.#frame, earliest);
    while (output.runs && this.#frame < earliest + AHEAD_SECS * output.rate) {
      if (!output.play(this.#frame, [this.#second, this.#second])) return;
      this.#frame += this.#second.length;
    }
  }
}

/** @param {number} rate */
function secondWithBeep(rate) {
  return Float32Array.from({ length: rate }, (_, frame) => {
    const secs = frame / rate;
    const envelope = secs < BEEP.secs ? Math.sin((Math.PI * secs) / BEEP.secs) : 0;
    return BEEP.level * envelope * Math.sin(2 * Math.PI * BEEP.hz * secs);
  });
}
