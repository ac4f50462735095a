// A made-up podcast and made-up radio stations. Their names lead to loopback.

import { once } from 'node:events';
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { writeCover, writeSong } from '../collection.js';

export const SHOW = 'Field Notes';
/** The newest comes first. */
export const EPISODES = [
  { title: 'The lighthouse keeper', minutes: 14 },
  { title: 'Maps that lie', minutes: 11 },
  { title: 'A year among bees', minutes: 12 },
  { title: 'The last night train', minutes: 9 },
  { title: 'Who names the storms?', minutes: 10 },
];
/** Every host is under a domain that is reserved for examples. */
export const STATIONS = [
  { name: 'Night Jazz', host: 'jazz.example.org' },
  { name: 'Deep Dub', host: 'dub.example.net' },
  { name: 'Harbour Classical', host: 'harbour.example.com' },
  { name: 'Morning Folk', host: 'folk.example.org' },
  { name: 'Soul Kitchenette', host: 'soul.example.com' },
  { name: 'Slow Signals', host: 'signals.example.net' },
  { name: 'Attic Disco', host: 'attic.example.net' },
];
export const SHOW_HOST = 'fieldnotes.example.org';
export const HOSTS = [SHOW_HOST, ...STATIONS.map(({ host }) => host)];

const TUNE = new URL('../../../../../docs/tunes/lantern-street.mp3', import.meta.url);
const WEEK_MS = 7 * 24 * 3_600_000;

export class Publisher {
  /** Keyed by path. Any other path is a station. */
  #files = new Map();
  #server = createServer(({ url }, response) => {
    if (this.#files.has(url)) response.end(this.#files.get(url));
    else response.writeHead(200, { 'content-type': 'audio/mpeg' }).write(readFileSync(TUNE));
  });

  /**
   * @param {string} dir A folder for temporary files.
   * @param {string} hostsFile The file that stands in for /etc/hosts.
   */
  static async start(dir, hostsFile) {
    appendFileSync(hostsFile, `127.0.0.1 ${HOSTS.join(' ')}\n`);
    const publisher = new Publisher();
    await once(publisher.#server.listen(80, '127.0.0.1'), 'listening');
    publisher.#publishShow(dir);
    return publisher;
  }

  close() {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #publishShow(dir) {
    writeCover(`${dir}/show.png`, 4);
    this.#files.set('/show.png', readFileSync(`${dir}/show.png`));
    for (const [index, { title, minutes }] of EPISODES.entries()) {
      const secs = 60 * minutes;
      const path = writeSong(`${dir}/episode.wav`, { title, secs, soundSecs: secs });
      this.#files.set(`/${index}.wav`, readFileSync(path));
    }
    this.#files.set('/feed', feed(`http://${SHOW_HOST}`));
  }
}

/** @param {string} url */
function feed(url) {
  const items = EPISODES.map(
    ({ title }, index) => `<item>
      <title>${title}</title>
      <guid>${index}</guid>
      <pubDate>${new Date(Date.now() - (index + 0.5) * WEEK_MS).toUTCString()}</pubDate>
      <enclosure url="${url}/${index}.wav" type="audio/wav"/>
      <psc:chapters version="1.2">
        <psc:chapter start="00:00:00" title="Arrival"/>
        <psc:chapter start="00:02:00" title="The storm"/>
        <psc:chapter start="00:08:00" title="Going home"/>
      </psc:chapters>
    </item>`,
  );
  return `<rss version="2.0" xmlns:psc="http://podlove.org/simple-chapters"
      xmlns:itunes="http://www.itunes.com/dtds/podcast-1.0.dtd">
    <channel>
      <title>${SHOW}</title>
      <itunes:author>Edda Thornquist</itunes:author>
      <itunes:image href="${url}/show.png"/>
      ${items.join('')}
    </channel>
  </rss>`;
}
