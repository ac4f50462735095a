// Drives the page's pure modules for the tests beside this file.

import { Clock } from '../../../../client/web/sound/clock.js';
import { ClockFilter, sharedAt } from '../../../../client/web/sound/filter.js';
import { joined } from '../../../../client/web/sound/packets.js';
import { resample } from '../../../../client/web/sound/resampler.js';
import { Scheduler } from '../../../../client/web/sound/scheduler.js';
import { Songs } from '../../../../client/web/sound/songs.js';
import { StampLine } from '../../../../client/web/sound/stamps.js';
import { positionAt, spanAt } from '../../../../client/web/sound/timeline.js';

/** After each burst: shared time a second later, and its bound. */
export function filter(bursts) {
  const filter = new ClockFilter();
  return bursts.map((burst) => {
    filter.observe(burst);
    const { map, boundNs } = filter.estimate(burst[0].sentNs + 1e9);
    return [map.sharedNs, boundNs];
  });
}

/** At each turn, while music plays: the time that is played by, its bound, and how often it has stepped. */
export function clock(turns) {
  const clock = new Clock(5_000);
  return turns.map(({ localNs, burst, epoch, nodeBoundNs }) => {
    if (burst) clock.observe(burst, epoch, nodeBoundNs);
    clock.steer(localNs, true);
    return [sharedAt(clock.map, localNs), clock.boundNs(localNs), clock.steps];
  });
}

/** After each stamp: when the output's clock is half a second further. */
export function stamps(stamps) {
  const line = new StampLine();
  return stamps.map(([outputNs, localNs]) => (line.add(outputNs, localNs), line.localAt(outputNs + 0.5e9)));
}

/** At each instant: the entry, and its frame. */
export function frames({ spans, instants }) {
  return instants.map((ns) => {
    const span = spanAt(spans, ns);
    return span?.song ? [span.song.entry, Math.floor((positionAt(span, ns) * span.song.sample_rate) / 1e9)] : null;
  });
}

/** Opus packets of 20 ms, each given by its first byte and the length of the rest. Of each joined one: its head, its bytes, its end. */
export function packets(shapes) {
  const all = shapes.map(([toc, length], n) => ({ data: Uint8Array.of(toc, ...Array(length).fill(1)), first: 960 * n, end: 960 * (n + 1) }));
  return joined(all).map(({ data, end }) => [[...data.subarray(0, data.indexOf(1))], data.length, end]);
}

/** The largest error of a sine at full scale, resampled for an output that is 500 ppm off. The right channel is the inverse. */
export function resampled({ hz, sampleRate, rate, isOpus }) {
  const sine = (secs) => Math.sin(2 * Math.PI * hz * secs);
  const left = Float32Array.from({ length: 6_000 }, (_, frame) => sine(frame / sampleRate));
  const [positionNs, stepNs, into] = [5e6, 1.0005e9 / rate, [new Float32Array(2_103), new Float32Array(2_103)]];
  resample({ sampleRate, first: 0, channels: [left, left.map((sample) => -sample)], isOpus }, { rate, positionNs, stepNs, gain: 1 }, into);
  const due = (frame) => sine((positionNs + frame * stepNs) / 1e9);
  return Math.max(...into[0].map((sample, frame) => Math.abs(sample - due(frame))), ...into[1].map((sample, frame) => Math.abs(sample + due(frame))));
}

/** What a sound card gets. Each song is a sine of `hz`, and each turn says what the page knows by then. */
export function play({ rate, length, hz, aheadSecs, turns }) {
  const buffers = [];
  let earliest = 0;
  const scheduler = new Scheduler({
    rate,
    earliest: () => earliest,
    play(from, [samples]) {
      if (from < earliest) throw new Error(`frame ${from} is past`);
      const buffer = { from, samples: samples.slice(), fadesFrom: Infinity, fade: 1 };
      buffers.push(buffer);
      return {
        stop: () => buffers.splice(buffers.indexOf(buffer), 1),
        fadeOut: (fadesFrom, fade) => fadesFrom < buffer.fadesFrom && Object.assign(buffer, { fadesFrom, fade }),
      };
    },
  });
  let spans = [];
  for (const turn of turns) {
    [earliest, spans] = [turn.earliest, turn.spans ?? spans];
    while (scheduler.turn(spans, sines(hz, turn.version), turn.line, aheadSecs));
  }
  const sound = new Array(length).fill(0);
  for (const { from, samples, fadesFrom, fade } of buffers) {
    samples.forEach((sample, n) => {
      if (from + n < length) sound[from + n] += sample * Math.max(0, Math.min(1, 1 - (from + n - fadesFrom) / fade));
    });
  }
  return sound;
}

/** For each change of a room: what the page fetches, in short. Each song has two segments of five seconds. */
export async function fetches(changes) {
  const segments = [0, 1].map((index) => ({ hash: '', first_frame: index * 40_000, frames: 40_000, preroll_frames: 0 }));
  // Every manifest is this one.
  globalThis.TextDecoder = class {
    decode = () => JSON.stringify({ sample_rate: 8_000, frames: 80_000, segments });
  };
  const all = [];
  const get = async (path) => {
    const [, , track, , what] = path.split('/');
    all.at(-1).push(`${Number(track.slice(0, 2))}/${what}`);
    return { bytes: new ArrayBuffer(160_000), headers: new Map() };
  };
  const songs = new Songs({ get }, () => {});
  for (const { spans, nowNs } of changes) {
    all.push([]);
    songs.follow(spans, nowNs);
    // Nothing here waits for more than other promises.
    for (let job = 0; job < 100; job += 1) await null;
  }
  return all;
}

/** Without a version, nothing is here. */
function sines(hz, version) {
  return {
    read({ sample_rate: sampleRate, frames }, fromNs, toNs) {
      const first = Math.floor((fromNs * sampleRate) / 1e9) - 40;
      const sine = (frame) => (frame >= 0 && frame < frames ? Math.cos((2 * Math.PI * hz * frame) / sampleRate) : 0);
      const length = Math.ceil((toNs * sampleRate) / 1e9) + 40 - first;
      const samples = Float32Array.from({ length }, (_, n) => sine(first + n));
      return version ? { sampleRate, first, channels: [samples, samples], version } : null;
    },
  };
}
