// A node with two people: Ann, the operator, on a desktop, and Sam, a guest, on a phone.

import { launch } from './browsers.js';
import { Server } from './server.js';
import { Tab } from './tab.js';

export const server = new Server();
export let ann;
export let sam;
let browser;

/** `flags` are further flags for the node. */
export async function start(flags = {}) {
  await server.start('', flags);
  server.claimAndScan();
  browser = await launch('chromium');
  [ann, sam] = [await Tab.open(browser, 'desktop'), await Tab.open(browser, 'phone')];
  await ann.logIn(server.url, 'Ann');
}

export const newTab = (size) => Tab.open(browser, size);

export const stop = () => Promise.all([browser?.close(), server.remove()]);

export const visited = (tab, name) =>
  tab.run(async (name) => (await import('/web/app/state/visit.js')).visit[name], name);

/** Ann listens alone, with nothing queued. */
export async function alone() {
  await ann.run(async () => (await import('/web/app/state/visit.js')).visit.leave());
  server.jam('close', (await ann.rpc('Speakers/PersonalRoom')).room);
}

/** Ann and Sam are in a new room, which has these songs and is paused. */
export async function party(...titles) {
  const { room } = server.jam('create', 'Party');
  server.jam('room', room, 'guests-search', 'on');
  for (const title of titles) server.jam('add', room, '--find', title);
  const { link } = server.jam('invite', room);
  await ann.openRoom(room);
  if (sam.page.url() === 'about:blank') await sam.load(link);
  else await sam.go(`/j/${room}${new URL(link).hash}`);
  await sam.tap('#as-remote');
  await sam.says('#step');
  // Entering ends with a navigation of its own.
  await sam.lacks('#as-remote');
  await ann.waitFor('the party', async () => (await import('/web/app/state/visit.js')).visit.isParty);
  return room;
}
