// Made-up lyrics, and a made-up podcast on loopback.

import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { writeSong } from './collection.js';

export const HOSTILE = '<img src=x onerror=alert(1)>';
export const LINES = [
  'The last boat leaves at ten past nine',
  'With all its little windows lit',
  'You keep your ticket, I lost mine',
  'And neither of us mentions it',
  'Meet me in the velvet gardens',
  'Where the harbour cranes lean in',
  'Wait until the evening hardens',
  'Then we let the night begin',
  'A gull is sleeping on the rail',
  'The kiosk rolls its shutter down',
  'We read the timetable like mail',
  'From some forgotten seaside town',
];

/** A line every ten seconds, from 0:10 on. */
export function writeLyrics(path, lines = LINES) {
  const stamp = (at) => new Date(10_000 * (at + 1)).toISOString().slice(14, 22);
  writeFileSync(path, lines.map((line, at) => `[${stamp(at)}]${line}\n`).join(''));
}

const EPISODES = ['The lighthouse keeper', 'Maps that lie'];
/** All texts of the podcast. */
export const WORDS = [
  ...EPISODES,
  HOSTILE,
  'Field Notes',
  'Forty years on a rock in the sea.',
  'Arrival',
  'The storm',
  'Going home',
];

const item = (origin, title, at) => `<item>
  <title>${title}</title><guid>${at}</guid><pubDate>0${9 - at} Mar 2026 12:00:00 GMT</pubDate>
  <description><![CDATA[<p>Forty years on a <b>rock</b> in the sea.</p><p>${HOSTILE.replace('<', '&lt;')}</p>]]></description>
  <enclosure url="${origin}/${at}.wav" type="audio/wav"/>
  <psc:chapters version="1.2">
    <psc:chapter start="00:00:00" title="Arrival"/>
    <psc:chapter start="00:02:00" title="The storm"/>
    <psc:chapter start="00:06:00" title="Going home"/>
  </psc:chapters>
</item>`;

/** Serves "Field Notes", whose episodes last ten minutes, until the process ends. Resolves with the feed's URL. */
export async function publish(server) {
  const files = new Map();
  const feeds = createServer(({ url }, answer) => answer.end(files.get(url))).listen(0, '127.0.0.1');
  await once(feeds, 'listening');
  const origin = `http://127.0.0.1:${feeds.address().port}`;
  for (const [at, title] of EPISODES.entries())
    files.set(`/${at}.wav`, readFileSync(writeSong(`${server.dir}/episode.wav`, { title, secs: 600 })));
  const items = EPISODES.map((title, at) => item(origin, title, at)).join('');
  files.set(
    '/feed',
    `<rss version="2.0" xmlns:psc="http://podlove.org/simple-chapters"><channel><title>Field Notes</title>${items}</channel></rss>`,
  );
  feeds.unref();
  return new URL('/feed', origin);
}

/** Subscribes the server's account to it with `jam`. The node may not fetch it, so `jam` does. */
export async function subscribe(server) {
  await server.jamAsync('podcast', 'subscribe', (await publish(server)).href, '--allow-host', '127.0.0.1');
}
