// Memory for samples that is used again. With new memory for each buffer, the browser collects garbage every few seconds.

export class Scratch {
  #channels = [new Float32Array(), new Float32Array()];

  /** Two channels, which hold whatever was in them. The next call takes them back. @param {number} frames */
  take(frames) {
    if (this.#channels[0].length < frames) this.#channels = this.#channels.map(() => new Float32Array(frames));
    return this.#channels.map((channel) => channel.subarray(0, frames));
  }
}
