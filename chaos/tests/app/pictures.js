// The manual's pictures of the web app, from a party on a real node. scripts/screens runs it.
// Arguments: the folder to write to, and the music of pictures/library.js.

import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { launch } from './browsers.js';
import { Server } from './server.js';
import { SIZES, Tab } from './tab.js';

/** Who requests which song. Asking for a song again upvotes it. */
const REQUESTS = [
  ['Sam', 'Electric Weather'],
  ['Kim', 'Salt Pilots'],
  ['Ann', 'Neon Glaciers'],
  ['Sam', 'Marble Echoes'],
  ['Kim', 'Copper Oceans'],
  ['Ann', 'Borrowed Letters'],
  ['Sam', 'Midnight Rooftops'],
  ['Kim', 'Distant Horizon'],
  ['Kim', 'Electric Weather'],
  ['Ann', 'Electric Weather'],
  ['Sam', 'Salt Pilots'],
];
const PLAYLISTS = ['Kitchen dancing', 'Late trains', 'Slow Sunday'];
const TV = { width: 1440, height: 810 };
const SHEETS = { party: { width: 1600, height: 760 }, panel: { width: 1100, height: 760 } };
/** The radius of a device's corners, in pixels. */
const CORNERS = { tv: 16, phone: 38 };
/** Toasts and the wall's news last for eight seconds. */
const NOTICES_MS = 9_000;

const [folder, music] = process.argv.slice(2);
const server = new Server();
server.music = music;
// The QR code in the picture must lead nowhere, and this domain is reserved for examples.
server.publicHost = 'jam.example';
const browser = await launch('chromium');

try {
  await server.start();
  server.claimAndScan();
  const { room } = server.jam('create', 'Friday night');
  server.jam('room', room, 'guests-search', 'on');
  server.jam('room', room, 'fair-turns', 'on');
  server.jam('add', room, '--find', 'Velvet Gardens');
  const link = onLoopback(server.jam('invite', room).link);

  const people = { Ann: await openHost(link), Sam: await openGuest(link, 'Sam'), Kim: await openGuest(link, 'Kim') };
  for (const [name, title] of REQUESTS) await request(people[name], title);
  const wall = await openWall(people.Ann);

  await people.Ann.go('/library');
  await people.Sam.tap('#tab-queue');
  await setTimeout(NOTICES_MS);
  server.jam('play', room);
  server.jam('seek', room, '0:50');
  await setTimeout(NOTICES_MS);

  await people.Sam.says('#step', 'In sync');
  await saveSideBySide('party', [await capture(wall, 'tv'), await capture(people.Sam, 'phone')]);
  await people.Ann.says('#step', 'In sync');
  await save(people.Ann, 'web');
  await savePanel(people.Ann);
  assert.deepEqual(
    [wall, ...Object.values(people)].flatMap((tab) => tab.problems),
    [],
  );
} finally {
  await Promise.all([browser.close(), server.remove()]);
}

/** @param {string} link A link with the public address. */
function onLoopback(link) {
  const { pathname, hash } = new URL(link);
  return server.url + pathname + hash;
}

/**
 * @param {{width: number, height: number}} size
 * @returns {Promise<Tab>}
 */
async function openTab(size) {
  const tab = await Tab.open(browser, 'desktop');
  await tab.page.setViewport(size);
  await tab.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: 'dark' }]);
  return tab;
}

/**
 * @param {string} link
 * @returns {Promise<Tab>}
 */
async function openHost(link) {
  const tab = await openTab(SIZES.desktop);
  await tab.logIn(server.url, 'Ann');
  for (const [seed, name] of PLAYLISTS.entries()) {
    const { rows } = await tab.rpc('Catalog/List', { type: 'song', order: 'random', seed });
    await tab.rpc('Playlists/Create', { name, ids: rows.map(({ id }) => id) });
  }
  await tab.load(link);
  await tab.tap('#come-in');
  await tab.says('#step');
  return tab;
}

/**
 * @param {string} link
 * @param {string} name
 * @returns {Promise<Tab>}
 */
async function openGuest(link, name) {
  const tab = await openTab(SIZES.phone);
  await tab.enter(link, name, '#come-in');
  return tab;
}

/**
 * Only a wall that a host has set up shows the short code.
 * @param {Tab} host
 * @returns {Promise<Tab>}
 */
async function openWall(host) {
  await host.go('/party');
  await host.tap('#open-wall');
  await host.tap('#wall-link summary');
  const link = await host.takeLink();

  const wall = await openTab(TV);
  await wall.load(onLoopback(link));
  await wall.says('#wall .qr');
  await wall.says('#wall-code');
  return wall;
}

/**
 * @param {Tab} tab
 * @param {string} title
 */
async function request(tab, title) {
  await tab.go(`/search?q=${encodeURIComponent(title)}`);
  await tab.tap('#view .plus', title);
  await tab.says('.answer', 'plays');
}

/**
 * A screenshot as an HTML image in the shape of the device.
 * @param {Tab} tab
 * @param {keyof typeof CORNERS} device
 * @returns {Promise<string>}
 */
async function capture(tab, device) {
  await waitForImages(tab);
  const png = await tab.page.screenshot({ encoding: 'base64' });
  return `<img src="data:image/png;base64,${png}" style="border-radius: ${CORNERS[device]}px">`;
}

/** @param {Tab} tab */
function waitForImages(tab) {
  const isLoaded = () =>
    [...document.images].every((it) => it.complete || it.getBoundingClientRect().top > innerHeight);
  return tab.waitFor('the images', isLoaded);
}

/**
 * @param {Tab} tab
 * @param {string} name
 */
async function save(tab, name) {
  await waitForImages(tab);
  await tab.page.screenshot({ path: `${folder}/${name}.jpg`, quality: 88 });
}

/**
 * The party panel on the host's phone, and the removal of a guest.
 * @param {Tab} host
 */
async function savePanel(host) {
  await host.page.setViewport(SIZES.phone);
  await host.go('/party');
  await host.says('#guest-link .qr');
  await host.says('#open-wish-list', '0 wishes');
  const panel = await capture(host, 'phone');

  await host.choose('Manage Kim', 'Remove or ban');
  await host.point('#ban');
  await host.run(() => Promise.allSettled(document.getAnimations().map(({ finished }) => finished)));
  await saveSideBySide('panel', [panel, await capture(host, 'phone')]);
}

/**
 * @param {keyof typeof SHEETS} name
 * @param {string[]} images From `capture`.
 */
async function saveSideBySide(name, images) {
  const tab = await openTab(SHEETS[name]);
  await tab.page.setContent(`
    <style>
      body { display: flex; gap: 36px; align-items: center; justify-content: center; height: 100vh; margin: 0 }
      body { background: linear-gradient(135deg, #e9e4f2, #cfd6e6) }
      img { height: 660px; border: 10px solid #0b0b0e; box-shadow: 0 14px 36px #0005 }
    </style>
    ${images.join('')}`);
  await save(tab, name);
}
