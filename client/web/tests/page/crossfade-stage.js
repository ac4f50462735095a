// Songs for the browser of live-stage.js, and the mix that their spans describe.

import { signal, startCluster, wait, world } from './live-stage.js';

const { Nodes } = await import('../../net/nodes.js');
const { Player } = await import('../../sound/player.js');

const RATE = 48_000;
const SONG_SECS = 60;
const SEGMENT_FRAMES = 5 * RATE;
const PACKET_FRAMES = 960;
const PREROLL_FRAMES = 12 * PACKET_FRAMES;
const ROUND_TRIP_MS = 20;

/** Each song is the stage's sine in another phase, so the mix shows the gain and the position of both. */
const FIRST_FRAMES = { a: 0, b: 40, c: 95 };

/** By path, since they are slow to make. */
const files = new Map();

export const song = (track, renditions, gainMb = 0) => ({
  entry: FIRST_FRAMES[track] + 1,
  track,
  frames: SONG_SECS * RATE,
  sample_rate: RATE,
  gain_mb: gainMb,
  renditions,
});

/** The sample that is due at each frame of shared time. It is written apart from the page's code. */
export const mixOf = (spans) => (frame) => {
  const ns = (frame * 1e9) / RATE;
  const span = spans.findLast(({ from_ns: fromNs }) => fromNs <= ns);
  if (!span?.playing) return 0;

  const sampleOf = ({ song, position_ns: positionNs }) =>
    10 ** (song.gain_mb / 2000) * signal(FIRST_FRAMES[song.track] + ((positionNs + ns - span.from_ns) * RATE) / 1e9);
  const angle = (share) => (Math.min(1, Math.max(0, share)) * Math.PI) / 2;
  const level = span.fade_out_ns ? Math.cos(angle(1 - (span.until_ns - ns) / span.fade_out_ns)) : 1;
  if (!span.tail) return level * sampleOf(span);

  const x = angle((ns - span.from_ns) / span.tail.length_ns);
  const dip = Math.max(1, span.tail.outgoing_peak * Math.cos(x) + span.tail.incoming_peak * Math.sin(x));
  return (level * (sampleOf(span.tail) * Math.cos(x) + sampleOf(span) * Math.sin(x))) / dip;
};

/** A page that has just turned its sound on, at a whole second. Nodes refuse the tracks and origins in `refused`. */
export function openPage({ isHidden = false, quality = 'automatic' } = {}) {
  Object.assign(world, { nowMs: 1e3 * Math.ceil(world.nowMs / 1e3), isLocked: false });
  Object.assign(document, { hidden: isHidden, visibilityState: isHidden ? 'hidden' : 'visible' });
  startCluster();

  const refused = new Set();
  const served = [];
  globalThis.fetch = async (url) => {
    const { origin, pathname } = new URL(url);
    const [track, bitrate, index, , format] = pathname.split('/').slice(2);
    await wait(ROUND_TRIP_MS);
    if (refused.has(origin) || refused.has(track)) throw new TypeError('the connection was refused');

    served.push({ origin, track, bitrate, index: Number(index) });
    const first = FIRST_FRAMES[track] + index * SEGMENT_FRAMES;
    const segment = format === 'pcm' ? pcmSegment : opusSegment;
    if (!files.has(pathname)) files.set(pathname, index === 'manifest.json' ? manifest() : segment(first));
    const parts = [files.get(pathname)];
    return {
      status: 200,
      headers: new Map(),
      body: { getReader: () => ({ read: async () => ({ value: parts.pop() }) }) },
    };
  };

  const nodes = new Nodes();
  nodes.learn(['http://b']);
  const map = { localNs: 0, sharedNs: 0, drift: 0 };
  const clock = { map, epoch: 1, drift: 0, steps: 0, resolutionNs: 0, roundTripNs: 0, steer() {}, boundNs: () => 0 };
  const player = new Player(clock, nodes);
  player.setQuality(quality);
  player.listen();
  return { player, refused, served };
}

function manifest() {
  const frames = SONG_SECS * RATE;
  const segments = Array.from({ length: frames / SEGMENT_FRAMES }, (_, index) => ({
    hash: 'h',
    first_frame: index * SEGMENT_FRAMES,
    frames: SEGMENT_FRAMES,
    preroll_frames: PREROLL_FRAMES,
  }));
  return Buffer.from(JSON.stringify({ sample_rate: RATE, frames, segments }));
}

function pcmSegment(first) {
  const samples = new Int16Array(2 * SEGMENT_FRAMES).map((_, index) =>
    Math.round(32_768 * signal(first + (index >> 1))),
  );
  return Buffer.from(samples.buffer);
}

/** Each packet has a header, for 8 bytes and 960 frames, and holds its first frame for the stage's decoder. */
function opusSegment(first) {
  const packets = Array.from({ length: (PREROLL_FRAMES + SEGMENT_FRAMES) / PACKET_FRAMES }, (_, index) => [
    Buffer.of(16, 0xc0, 0x07),
    Buffer.from(Float64Array.of(first - PREROLL_FRAMES + index * PACKET_FRAMES).buffer),
  ]);
  return Buffer.concat([Buffer.of(1), ...packets.flat()]);
}
