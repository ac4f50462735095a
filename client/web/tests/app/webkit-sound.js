// WebKitGTK beside a `jam join`, both through one PulseAudio, checked from the recorded sound. The stage `views` runs it.

import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { setPriority } from 'node:os';
import { resolve } from 'node:path';
import { after, test } from 'node:test';
import { launch } from './browsers.js';
import { Server, until } from './server.js';
import { Tab } from './tab.js';

const SKEW_MAX_MS = 25;
const RATE = 8_000;
const RECORDED_SECS = 10;
/** The recording is compared in stretches of this length, at lags up to the same length. */
const STRETCH_FRAMES = RATE / 4;
/** Unrelated noise stays far below this correlation, and so does a stretch with a long gap or a jump. */
const MATCH_MIN = 0.6;
/** The rest is left for the underruns of a busy machine. */
const IN_STEP_SHARE = 0.8;

const server = new Server();
/** @type {import('node:child_process').ChildProcess[]} */
const children = [];
let browser;
after(async () => {
  browser?.close();
  for (const child of children) child.kill('SIGKILL');
  await server.remove();
});

const pactl = (/** @type {string[]} */ ...words) => execFileSync('pactl', words, { encoding: 'utf8' }).trim();

/** A private server with one null sink, and the only one that the children of this process can reach. */
async function startPulseAudio() {
  const socket = `${server.dir}/pulse/native`;
  Object.assign(process.env, {
    HOME: server.dir,
    XDG_RUNTIME_DIR: server.dir,
    PULSE_SERVER: `unix:${socket}`,
    DBUS_SESSION_BUS_ADDRESS: 'disabled:',
    DBUS_SYSTEM_BUS_ADDRESS: 'disabled:',
  });
  // scripts/test unpacks the server, which must then be told where its files are.
  const lib = resolve(execFileSync('which', ['pulseaudio'], { encoding: 'utf8' }), '../../lib');
  const path = readdirSync(lib)
    .flatMap((name) => ['pulseaudio', 'pulseaudio/modules', 'modules'].map((folder) => `${lib}/${name}/${folder}`))
    .filter(existsSync)
    .join(':');
  const modules = ['module-null-sink sink_name=room rate=48000', 'module-native-protocol-unix'];
  const flags = ['-n', '--exit-idle-time=-1', `--dl-search-path=${path}`, ...modules.map((it) => `--load=${it}`)];
  children.push(spawn('pulseaudio', flags, { env: { ...process.env, LD_LIBRARY_PATH: path }, stdio: 'ignore' }));
  await until('PulseAudio', () => existsSync(socket));
}

/**
 * Waits for a new stream, and sets its channels' volumes.
 * @param {number} count
 * @param {string[]} volumes
 */
async function panStream(count, volumes) {
  const streams = () => pactl('list', 'short', 'sink-inputs').match(/^\d+/gm) ?? [];
  await until(`stream ${count}`, () => streams().length === count);
  pactl('set-sink-input-volume', streams()[count - 1], ...volumes);
}

/** The sink's left and right channel. @returns {Promise<Float32Array[]>} */
async function record() {
  const flags = ['--device=room.monitor', '--format=float32le', `--rate=${RATE}`, '--latency-msec=100'];
  const recorder = spawn('parec', flags, { stdio: ['ignore', 'pipe', 'inherit'] });
  children.push(recorder);
  let bytes = Buffer.alloc(0);
  for await (const chunk of recorder.stdout) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length >= 8 * RATE * RECORDED_SECS) break;
  }
  return [0, 4].map((offset) =>
    Float32Array.from({ length: RATE * RECORDED_SECS }, (_, frame) => bytes.readFloatLE(8 * frame + offset)),
  );
}

/**
 * The delay with which a stretch of `reference` appears in `other`. Null if it is not there.
 * @param {Float32Array} reference
 * @param {Float32Array} other
 * @param {number} from
 */
function lagMs(reference, other, from) {
  /**
   * @param {Float32Array} a
   * @param {Float32Array} b
   */
  const dot = (a, b) => {
    let sum = 0;
    for (let frame = 0; frame < a.length; frame += 1) sum += a[frame] * b[frame];
    return sum;
  };
  const stretch = reference.subarray(from, from + STRETCH_FRAMES);
  const at = (/** @type {number} */ lag) => other.subarray(from + lag, from + lag + STRETCH_FRAMES);
  const products = Array.from({ length: 2 * STRETCH_FRAMES }, (_, index) => dot(stretch, at(index - STRETCH_FRAMES)));
  const best = Math.max(...products);
  const lag = products.indexOf(best) - STRETCH_FRAMES;
  return best > MATCH_MIN * Math.sqrt(dot(stretch, stretch) * dot(at(lag), at(lag))) ? (1e3 * lag) / RATE : null;
}

test('WebKitGTK plays within 25 ms of a terminal', async (context) => {
  // The children inherit it. On a desktop, RealtimeKit gives sound its priority.
  if (process.getuid() === 0) setPriority(-15);
  await startPulseAudio();
  await server.start();
  server.claimAndScan();
  const { room } = server.jam('create', 'Party');
  const song = `${server.dir}/noise.flac`;
  const noise = 'anoisesrc=d=120:r=48000:a=0.5:seed=1,lowpass=1000';
  execFileSync('ffmpeg', ['-nostdin', '-v', 'error', '-f', 'lavfi', '-i', noise, '-ac', '2', song]);
  server.jam('add', room, song);
  server.jam('repeat', room, 'one');
  server.jam('play', room);

  children.push(server.spawnJam('join', room, '--headless', '--output=pulseaudio:room'));
  await panStream(1, ['100%', '0%']);
  browser = await launch('webkit');
  const tab = await Tab.open(browser, 'phone');
  await tab.enter(server.jam('invite', room).link, 'Sam', '#come-in');
  await tab.hears();
  await panStream(2, ['0%', '100%']);

  const [terminal, page] = await record();
  const count = terminal.length / STRETCH_FRAMES - 2;
  const lags = Array.from({ length: count }, (_, index) => lagMs(terminal, page, (index + 1) * STRETCH_FRAMES));
  context.diagnostic(`the page is later by these ms: ${lags.map((ms) => ms?.toFixed(1) ?? 'none').join(' ')}`);
  const inStep = lags.filter((ms) => ms !== null && Math.abs(ms) <= SKEW_MAX_MS);
  assert.ok(inStep.length >= IN_STEP_SHARE * count, `only ${inStep.length} of ${count} stretches are in step`);
});
