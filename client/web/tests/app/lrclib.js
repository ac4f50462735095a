// A stand-in for LRCLIB's `GET /api/get` on loopback, after its documentation and its server's source.

import { once } from 'node:events';
import { createServer } from 'node:http';

const TOLERANCE_SECS = 2;

/** The service ignores case, accents and punctuation. */
const fold = (text) =>
  text
    .normalize('NFD')
    .replace(/[\p{M}'’]/gu, '')
    .replace(/[\p{P}\p{S}\s]+/gu, ' ')
    .trim()
    .toLowerCase();

export class Lrclib {
  /** The query of each request so far. */
  requests = [];
  /** Answers wait for this promise. */
  gate = Promise.resolve();
  #records;

  /** A record has `trackName`, `artistName`, `albumName`, `duration` and `syncedLyrics`. */
  constructor(records) {
    this.#records = records;
  }

  async start() {
    const server = createServer(async (request, response) => {
      const { pathname, searchParams } = new URL(request.url, 'http://stand-in');
      if (pathname !== '/api/get') return response.writeHead(404).end();

      const query = Object.fromEntries(searchParams);
      this.requests.push(query);
      await this.gate;
      const body = this.#answer(query);
      response.writeHead(body.statusCode ?? 200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    });
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    this.address = `127.0.0.1:${server.address().port}`;
  }

  #answer({ track_name: title, artist_name: artist, album_name: album, duration }) {
    if (!title || !artist || Number(duration) < 1 || Number(duration) > 3600) {
      return { statusCode: 400, name: 'ValidationError', message: 'A parameter is empty or out of range' };
    }

    const matches = (record) =>
      fold(record.trackName) === fold(title) &&
      fold(record.artistName) === fold(artist) &&
      (!album || fold(record.albumName) === fold(album)) &&
      (!duration || Math.abs(record.duration - Number(duration)) <= TOLERANCE_SECS);
    const record = this.#records.find(matches);
    if (!record) return { statusCode: 404, name: 'TrackNotFound', message: 'There is no such track' };

    const id = this.#records.indexOf(record) + 1;
    const plainLyrics = record.syncedLyrics.replace(/^\[.*?\] */gm, '');
    return { id, name: record.trackName, instrumental: false, plainLyrics, ...record };
  }
}
