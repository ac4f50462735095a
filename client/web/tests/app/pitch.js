// Test songs are tones, so the pitch of a speaker's output tells which one it plays.

import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, fstatSync, openSync, readSync } from 'node:fs';

/** A quarter of a second of 16-bit stereo at 48 kHz. */
const TAIL_BYTES = 48_000;
const HEADER_BYTES = 44;

/**
 * @param {string} folder
 * @param {{title: string, hz: number, secs?: number, genre?: string}} tone
 */
export function writeTone(folder, { title, hz, secs = 150, genre }) {
  const tags = [`title=${title}`, `album=${title} album`, 'artist=Tones', ...(genre ? [`genre=${genre}`] : [])];
  const source = ['-f', 'lavfi', '-i', `sine=frequency=${hz}:duration=${secs}:sample_rate=8000`];
  const metadata = tags.flatMap((tag) => ['-metadata', tag]);
  execFileSync('ffmpeg', ['-v', 'error', ...source, ...metadata, `${folder}/${title}.flac`]);
}

/**
 * The pitch on the left side at the end of a recording, which starts over in each room. It is 0 for silence, and null
 * while there is too little.
 * @param {string} path
 */
export function recordedPitch(path) {
  const tail = existsSync(path) && readTail(path);
  if (!tail) return null;

  let rises = 0;
  let isHigh = false;
  for (let at = 0; at < TAIL_BYTES; at += 4) {
    const sample = tail.readInt16LE(at);
    if (Math.abs(sample) < 4 || sample > 0 === isHigh) continue;
    isHigh = sample > 0;
    rises += Number(isHigh);
  }
  return 4 * rises;
}

/** @param {string} path */
function readTail(path) {
  const file = openSync(path);
  try {
    const { size } = fstatSync(file);
    if (size < HEADER_BYTES + TAIL_BYTES) return null;
    const tail = Buffer.alloc(TAIL_BYTES);
    readSync(file, tail, 0, TAIL_BYTES, size - (size % 4) - TAIL_BYTES);
    return tail;
  } finally {
    closeSync(file);
  }
}

/** Runs in the page before its scripts. `outputPitch()` then gives the pitch that it plays, or 0. */
export function recordOutput() {
  const QUIET_DB = -70;
  window.outputPitch = () => 0;
  const { connect } = AudioNode.prototype;
  AudioNode.prototype.connect = function (next, ...more) {
    if (next instanceof AudioDestinationNode) {
      const { context } = this;
      context.analyser ??= new AnalyserNode(context, { fftSize: 4096, smoothingTimeConstant: 0 });
      connect.call(this, context.analyser);
      window.outputPitch = () => {
        const bins = new Float32Array(context.analyser.frequencyBinCount);
        context.analyser.getFloatFrequencyData(bins);
        const peak = Math.max(...bins);
        if (context.state !== 'running' || peak < QUIET_DB) return 0;
        return (bins.indexOf(peak) * context.sampleRate) / context.analyser.fftSize;
      };
    }
    return connect.call(this, next, ...more);
  };
}
