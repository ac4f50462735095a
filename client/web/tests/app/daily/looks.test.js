// How music is presented: mosaics, the search's groups, an artist's page and long titles. Also the failures there.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { writeCollection, writeSong } from '../collection.js';
import { ann, party, sam, server, start, stop } from '../pair.js';
import { shoot } from '../shots.js';

const LONG = 'Symphony No. 9 in D minor: II. Molto vivace';
const ARABIC = 'أول الليل على شاطئ البحر البعيد حين تعود المراكب إلى الميناء القديم مع الريح والمطر';
const BUSY = { code: 'busy', message: 'the server is busy', outcome: 'later' };

let room;

const find = async (words, type) => (await ann.rpc('Catalog/Search', { words, type })).rows[0];

/** Gives the page's calls of one method a failure or a reply, until `restoreCalls`. */
function replaceCalls(tab, method, outcome) {
  const replace = async (method, { failure, reply }) => {
    const { hooks } = await import('/web/app/state/app.js');
    window.replacedCalls = 0;
    hooks.rpc = (name, _request, send) => {
      if (name !== method) return send();
      window.replacedCalls += 1;
      return failure ? Promise.reject(failure) : Promise.resolve(reply);
    };
  };
  return tab.run(replace, method, outcome);
}

const restoreCalls = (tab) => tab.run(async () => delete (await import('/web/app/state/app.js')).hooks.rpc);

before(async () => {
  // The Night Ferries have two albums, and more matches than one search groups.
  writeCollection(server.music, 14, 24);
  for (const [index, title] of [LONG, ARABIC].entries()) {
    writeSong(`${server.music}/long/${index}.wav`, { title, artist: 'Orchestra', album: 'Works', number: index + 1 });
  }
  await start();
  room = await party('Velvet Gardens');
});
after(stop);

test('a guest’s search says that a scan is running', async () => {
  await replaceCalls(sam, 'Sources/Status', { reply: { scanning: true } });
  await sam.go('/search?q=vivace');
  await sam.says('#found-scan', 'being scanned');
  await shoot(sam, 'search-during-scan');

  await restoreCalls(sam);
  await sam.tap('#found-scan button', 'Search again');
  await sam.lacks('#found-scan, #found .loading');
  await sam.says('#top-result', LONG);
});

test('a playlist of whole albums shows four different covers', async () => {
  const { rows: albums } = await ann.rpc('Catalog/List', { type: 'album', limit: 4 });
  const { playlist } = await ann.rpc('Playlists/Create', { name: 'Albums', ids: albums.map(({ id }) => id) });
  await ann.go(`/playlist/${playlist.row.id}`);
  await ann.waitFor('the mosaic', () => {
    const images = [...document.querySelectorAll('.hero .cover img')];
    return new Set(images.map(({ src }) => src)).size === 4;
  });
});

test('a search leads with its best match, and the arrows go through its groups', async () => {
  await ann.go('/search');
  await ann.fill('#search', 'night ferries\n');
  await ann.says('#top-result a:focus', 'The Night Ferries');
  await ann.says('#found .card', 'Amber Harbour');
  await shoot(ann, 'search-groups');
  await ann.page.keyboard.press('ArrowDown');
  await ann.says('#found-songs li:first-child .main:focus');

  await ann.tap('#found button', 'Show all songs');
  await ann.says('#found-state', '48 results');
  await ann.says('#found .virtual .song-row');
});

test('an unplayed artist begins with songs, and a guest’s main button requests one', async () => {
  await sam.go(`/artist/${(await find('Mara Okonde', 'artist')).id}`);
  await sam.says('h2', 'Start with these');
  const bottomPx = await sam.page.$eval('#top-songs', (list) => list.getBoundingClientRect().bottom);
  assert.ok(bottomPx < sam.page.viewport().height);

  await sam.tap('#play-all.primary', 'Random song');
  await sam.says('#toast', 'Added');
  const { rows } = await sam.rpc('Order/Show', { room });
  const requested = rows.filter(({ own }) => own).map(({ song }) => song.artist);
  assert.deepEqual(requested, ['Mara Okonde']);
});

test('a long title has two lines, and a right-to-left one keeps its beginning', async () => {
  await sam.go(`/album/${(await find('Works', 'album')).id}`);
  await sam.says('.song-row', ARABIC);
  const [long, arabic] = await sam.page.$$eval('.arranged .song-row b', (titles) =>
    titles.map((title) => {
      const range = document.createRange();
      range.selectNodeContents(title);
      const box = title.getBoundingClientRect();
      const lines = [...range.getClientRects()];
      const isShown = (line) => line.right <= box.right + 1 && line.top + line.height / 2 < box.bottom;
      return { showsStart: isShown(lines[0]), showsEnd: isShown(lines.at(-1)) };
    }),
  );
  assert.deepEqual(long, { showsStart: true, showsEnd: true });
  assert.deepEqual(arabic, { showsStart: true, showsEnd: false });
});

test('a phone names the current song above the queue, and no toast covers the player’s title', async () => {
  await sam.tap('#tab-queue');
  await sam.says('#view .in-queue', 'Velvet Gardens');

  await sam.tap('#expand');
  await sam.says('#player.full');
  const isAbove = await sam.run(async () => {
    (await import('/web/app/ui/overlays.js')).toast('Saved');
    const boxOf = (id) => document.getElementById(id).getBoundingClientRect();
    return boxOf('toast').bottom < boxOf('title').top;
  });
  assert.ok(isAbove);
  await sam.tap('#collapse');
});

test('a failure to list deleted playlists is reported, and does not make a deletion look final', async () => {
  const { playlist } = await ann.rpc('Playlists/Create', { name: 'Brief' });
  await ann.go(`/playlist/${playlist.row.id}`);
  await replaceCalls(ann, 'Trash/List', { failure: BUSY });
  await ann.choose('More', 'Delete', '.hero');
  await ann.says('#toast', 'busy');
  await ann.lacks('dialog');

  await ann.rpc('Playlists/Delete', { playlist: playlist.row.id });
  await ann.go('/library/playlists');
  await ann.says('#retry-deleted');
  await restoreCalls(ann);
  await ann.tap('#retry-deleted');
  await ann.says('#deleted-playlists', 'Brief');
});

test('a heart and stars appear after a failed lookup', async () => {
  const { id } = await find('Works', 'album');
  await ann.rpc('Playlists/Like', { ids: [id] });
  await ann.rpc('Ratings/Rate', { id, rating: 4 });

  const marks = { 'Playlists/Liked': '.like[aria-pressed="true"]', 'Ratings/List': '.stars[aria-valuenow="4"]' };
  for (const [method, mark] of Object.entries(marks)) {
    await replaceCalls(ann, method, { failure: BUSY });
    await ann.go(`/album/${id}`);
    await ann.waitFor('a failed lookup', () => window.replacedCalls > 0);
    await restoreCalls(ann);
    await ann.says(`.hero ${mark}`);
  }
});

test('a failure to share a link is reported, and a cancellation is not', async () => {
  const toastAfter = async (name) => {
    const { toasts } = await import('/web/app/ui/overlays.js');
    const { copyBox } = await import('/web/app/ui/share.js');
    const sharing = Promise.reject(new DOMException('', name));
    navigator.share = () => sharing;
    toasts.replaceChildren();
    copyBox(location.href).lastElementChild.click();
    await Promise.allSettled([sharing]);
    return toasts.textContent;
  };
  assert.equal(await ann.run(toastAfter, 'AbortError'), '');
  assert.match(await ann.run(toastAfter, 'NotAllowedError'), /could not be shared/);
});
