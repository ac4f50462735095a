// `scripts/bench phone`: how long the first phone of a room waits for sound on a slow link, and on one that slows down.

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { Transform } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { launch } from './browsers.js';
import { Server } from './server.js';
import { Tab } from './tab.js';

const { values } = parseArgs({
  options: {
    music: { type: 'string', default: '/usr/share/hyperrogue/music' },
    kbps: { type: 'string', default: '10000,500,150' },
    secs: { type: 'string', default: '15' },
    runs: { type: 'string', default: '1' },
  },
});
const PACKET_BYTES = 1_400;

/** A relay to `address`. All its connections share one downlink of `kbps`, packet by packet. */
async function slowLink(address) {
  const [host, port] = address.split(':');
  const link = { kbps: Infinity };
  let freeAtMs = 0;
  async function pace(bytes, _, done) {
    for (let at = 0; at < bytes.length && !this.destroyed; at += PACKET_BYTES) {
      const packet = bytes.subarray(at, at + PACKET_BYTES);
      freeAtMs = Math.max(freeAtMs, performance.now()) + (8 * packet.length) / link.kbps;
      if (freeAtMs > performance.now() + 2) await setTimeout(freeAtMs - performance.now());
      this.push(packet);
    }
    done();
  }
  link.relay = createServer({ noDelay: true }, (phone) => {
    const ends = [phone, connect({ host, port, noDelay: true }), new Transform({ transform: pace })];
    phone.pipe(ends[1]).pipe(ends[2]).pipe(phone);
    const close = () => ends.map((end) => end.destroy());
    for (const end of ends) end.on('error', close);
    phone.on('close', close);
  }).listen(0, '127.0.0.1');
  await once(link.relay, 'listening');
  link.address = `127.0.0.1:${link.relay.address().port}`;
  return link;
}

/** Builds encode different renditions in advance, so each gets the time to finish its own. */
async function untilIdle({ pid }) {
  const ticks = () => {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
    return Number(fields[11]) + Number(fields[12]);
  };
  for (let before = -Infinity; ticks() - before > 20; await setTimeout(2_000)) before = ticks();
}

/** Runs in the page. The time from the tap until the player has sound for its output. */
async function timeFirstSound() {
  const { player } = await import('/web/app/state/app.js');
  window.firstSoundMs = new Promise((done) => addEventListener('submit', done)).then(async ({ timeStamp }) => {
    while (player.state !== 'playing') await new Promise((done) => setTimeout(done, 5));
    return performance.now() - timeStamp;
  });
}

/** Runs in the page. */
async function silentMs(secs) {
  const { player } = await import('/web/app/state/app.js');
  const before = player.report().silent_ns;
  await new Promise((done) => setTimeout(done, 1_000 * secs));
  return (player.report().silent_ns - before) / 1e6;
}

/** A phone joins a new node's room at `kbps`. Then `measure` gets its tab, the link and the node. */
async function join(kbps, measure) {
  const server = new Server();
  let [link, phone] = [];
  try {
    await server.start('', { renditions: null });
    server.claimAndScan();
    server.jam('create', 'Bench');
    const songs = readdirSync(values.music).filter((name) => /\.(flac|mp3|ogg|opus)$/.test(name));
    for (const name of songs.sort().slice(0, 2)) server.jam('add', `${values.music}/${name}`);
    await untilIdle(server.process);
    server.jam('play');
    link = await slowLink(server.address);
    phone = await Tab.open(browser, 'phone');
    await phone.load(server.jam('invite').link.replace(server.address, link.address));
    await phone.fill('#name', 'Sam');
    await phone.run(timeFirstSound);
    link.kbps = kbps;
    await phone.tap('#come-in');
    return await measure({ firstMs: await phone.run(() => window.firstSoundMs), phone, link, server });
  } finally {
    await phone?.page.close();
    link?.relay.close();
    await server.remove();
  }
}

async function row(name, kbps, measure) {
  const times = [];
  for (let run = 0; run < values.runs; run += 1) times.push(await join(kbps, measure));
  const median = times.sort((a, b) => a - b)[times.length >> 1];
  console.log(`| ${name} | ${median.toFixed(0)} |`);
}

const browser = await launch('chromium');
try {
  const rates = values.kbps.split(',').map(Number);
  const [fast, slow] = [Math.max(...rates), Math.min(...rates)];
  console.log('| The first phone | ms |\n| --- | --- |');
  for (const kbps of rates) await row(`Tap to sound at ${kbps} kbit/s`, kbps, ({ firstMs }) => firstMs);
  await row(`Silence after a drop from ${fast} to ${slow} kbit/s and a skip`, fast, async ({ phone, link, server }) => {
    link.kbps = slow;
    const silence = phone.run(silentMs, Number(values.secs));
    await setTimeout(values.secs * 333);
    await server.jamAsync('skip');
    return silence;
  });
} finally {
  await browser.close();
}
