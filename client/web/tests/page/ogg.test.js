import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { decodesOggExactly } from '../../sound/ogg-decoder.js';

/** How a browser changes the interleaved samples that ffmpeg decodes. */
let flaw;
/** The last run of ffmpeg. The page takes any error of its decoder for a flaw, so each test checks this. */
let ffmpeg;

globalThis.OfflineAudioContext = class {
  async decodeAudioData(file) {
    const flags = '-v error -c:a libopus -f ogg -i - -f f32le -'.split(' ');
    ffmpeg = spawnSync('ffmpeg', flags, { input: Buffer.from(file) });
    const samples = flaw(new Float32Array(Uint8Array.from(ffmpeg.stdout).buffer));
    return { length: samples.length / 2, getChannelData: (channel) => samples.filter((_, n) => n % 2 === channel) };
  }
};

/** Three packets of 960 frames, each with two samples of four bytes. */
const DECODED_BYTES = 3 * 960 * 2 * 4;

const BROWSERS = {
  exact: (samples) => samples,
  'one frame late': (samples) => samples.copyWithin(2, 0),
  trimming: (samples) => samples.subarray(624),
  silent: (samples) => samples.fill(0),
  failing: () => assert.fail('no such codec'),
};

for (const [name, browser] of Object.entries(BROWSERS)) {
  test(`a decoder that is ${name} gets ${name === 'exact' ? 'Opus' : 'PCM'}`, async () => {
    flaw = browser;
    ffmpeg = undefined;
    const isExact = await decodesOggExactly();

    assert.ifError(ffmpeg.error);
    assert.equal(ffmpeg.stdout.length, DECODED_BYTES, `ffmpeg did not decode the sound: ${ffmpeg.stderr}`);
    assert.equal(isExact, name === 'exact');
  });
}
