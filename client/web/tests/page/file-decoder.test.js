// The trial of `decodeAudioData`, and the files that it gets. ffmpeg stands in for the browser's decoder.

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

import { chooseContainer, decodeAsFile, decodesExactly } from '../../sound/file-decoder.js';
import { oggFile } from '../../sound/ogg.js';
import { webmFile } from '../../sound/webm.js';

const CONTAINERS = { ogg: oggFile, webm: webmFile };
const PACKET_FRAMES = 960;

/** Returns the interleaved samples. Any complaint of ffmpeg fails. */
function decode(file) {
  const flags = '-v warning -err_detect explode -c:a libopus -i - -f f32le -'.split(' ');
  const ffmpeg = spawnSync('ffmpeg', flags, { input: Buffer.from(file), maxBuffer: Infinity });
  assert.ifError(ffmpeg.error);
  assert.equal(`${ffmpeg.stderr}`, '');
  return new Float32Array(Uint8Array.from(ffmpeg.stdout).buffer);
}

/** How the browser changes the samples, by container. */
let flaws;
/** The containers that ffmpeg has decoded. The page takes any error for a flaw, so each test checks this. */
let decoded;

globalThis.OfflineAudioContext = class {
  async decodeAudioData(file) {
    const container = Buffer.from(file).toString('latin1', 0, 4) === 'OggS' ? 'ogg' : 'webm';
    const exact = decode(file);
    decoded.push(container);
    const samples = flaws[container](exact);
    return { length: samples.length / 2, getChannelData: (channel) => samples.filter((_, n) => n % 2 === channel) };
  }
};

const FLAWS = {
  exact: (samples) => samples,
  'one frame late': (samples) => samples.copyWithin(2, 0),
  'trimming 120 frames, as Apple does by default': (samples) => samples.subarray(240),
  'trimming and padding': (samples) => samples.copyWithin(0, 240),
  silent: (samples) => samples.fill(0),
  failing: () => assert.fail('no such codec'),
};

for (const [container, wrap] of Object.entries(CONTAINERS)) {
  for (const [name, flaw] of Object.entries(FLAWS)) {
    test(`a decoder of ${container} that is ${name} is ${name === 'exact' ? 'used' : 'refused'}`, async () => {
      flaws = { [container]: flaw };
      decoded = [];
      assert.equal(await decodesExactly(wrap), name === 'exact');
      assert.deepEqual(decoded, [container]);
    });
  }
}

const packetsOf = (datas, first = 0) =>
  datas.map((data, n) => ({ data, first: first + n * PACKET_FRAMES, end: first + (n + 1) * PACKET_FRAMES }));

test('a browser gets Ogg, else WebM, else PCM', async () => {
  const silence = packetsOf([Uint8Array.of(0xfc, 0xff, 0xfe)]);
  for (const { ogg, webm, expected } of [
    { ogg: FLAWS.exact, webm: FLAWS.exact, expected: ['ogg', 'ogg'] },
    { ogg: FLAWS.failing, webm: FLAWS.silent, expected: ['ogg', 'webm'] },
    { ogg: FLAWS.failing, webm: FLAWS.exact, expected: ['ogg', 'webm', 'webm'] },
  ]) {
    flaws = { ogg, webm };
    decoded = [];
    if (await chooseContainer()) await decodeAsFile(silence);
    assert.deepEqual(decoded, expected);
  }
});

/** Packets of 20 ms with noise, from libopus. Their bitrate is constant, so that they can be cut apart. */
function noisePackets(secs, kbps) {
  const source = `-v error -f lavfi -i anoisesrc=d=${secs}:r=48000:seed=1 -ac 2`;
  const flags = `${source} -c:a libopus -vbr off -b:a ${kbps}k -map 0 -f data -`.split(' ');
  const { stdout } = spawnSync('ffmpeg', flags, { maxBuffer: Infinity });
  const size = (kbps * 20) / 8;
  return Array.from({ length: stdout.length / size }, (_, n) => stdout.subarray(n * size, (n + 1) * size));
}

for (const { secs, kbps } of [
  { secs: 5, kbps: 320 },
  { secs: 40, kbps: 24 },
]) {
  test(`${secs} s at ${kbps} kbit/s have the same samples in WebM as in Ogg`, () => {
    const datas = noisePackets(secs, kbps);
    // An empty frame.
    datas[7] = datas[7].subarray(0, 1);
    const packets = packetsOf(datas, 9_600_312);

    const samples = decode(webmFile(packets));
    assert.ok(packets.length >= 50 * secs);
    assert.equal(samples.length, 2 * PACKET_FRAMES * packets.length);
    assert.ok(Buffer.from(samples.buffer).equals(Buffer.from(decode(oggFile(packets)).buffer)));
  });
}
