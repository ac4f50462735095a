// Decides when to save the user's position in an episode.

/** @typedef {{track: string, positionMs: number}} Position */

const SAVE_EVERY_MS = 15_000;
/** A resumed episode may sound from its start for a moment, which must not replace the saved position. */
const SETTLE_MS = 1_500;

export class PositionSaver {
  #save;
  /** @type {{track: string, sinceMs: number, savedMs: number} | null} */
  #run = null;
  /** @type {Position | null} */
  #unsaved = null;

  /** @param {(position: Position) => void} save */
  constructor(save) {
    this.#save = save;
  }

  /**
   * @param {number} nowMs
   * @param {Position | null} heard Null unless an episode is audible on this device.
   */
  observe(nowMs, heard) {
    if (heard?.track !== this.#run?.track) {
      this.flush();
      this.#run = heard && { track: heard.track, sinceMs: nowMs, savedMs: nowMs };
    }

    if (!this.#run || nowMs - this.#run.sinceMs < SETTLE_MS) return;
    this.#unsaved = heard;

    if (nowMs - this.#run.savedMs < SAVE_EVERY_MS) return;
    this.#run.savedMs = nowMs;
    this.flush();
  }

  /**
   * A position is saved once, so an idle page never overwrites what another device saved since.
   * A page that is closing passes its own `save`.
   */
  flush(save = this.#save) {
    if (this.#unsaved) save(this.#unsaved);
    this.#unsaved = null;
  }
}
