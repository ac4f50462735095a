import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';

import { decodesOggExactly } from '../../../client/web/sound/ogg-decoder.js';

/** What a browser does to the interleaved samples that ffmpeg decodes. */
let flaw;

globalThis.OfflineAudioContext = class {
  async decodeAudioData(file) {
    const flags = '-v error -c:a libopus -f ogg -i - -f f32le -'.split(' ');
    const samples = flaw(
      new Float32Array(Uint8Array.from(execFileSync('ffmpeg', flags, { input: Buffer.from(file) })).buffer),
    );
    return { length: samples.length / 2, getChannelData: (channel) => samples.filter((_, n) => n % 2 === channel) };
  }
};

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
    assert.equal(await decodesOggExactly(), name === 'exact');
  });
}
