// The manual's pictures of the web app, from a real node. scripts/screens runs it inside pictures/household.
// Arguments: the folder to write to, and the music of pictures/library.js.

import assert from 'node:assert/strict';
import { launch } from './browsers.js';
import { Camera } from './pictures/camera.js';
import { takeDesktop } from './pictures/desktop.js';
import { takeHome } from './pictures/home.js';
import { takeParty } from './pictures/party.js';
import { HOSTS, Publisher } from './pictures/publisher.js';
import { Server } from './server.js';

assert(process.env.HOUSEHOLD_HOSTS, 'run this through pictures/household, because it takes the ports 80 and 7700');

const [folder, music] = process.argv.slice(2);
const server = new Server();
server.music = music;
// Links show the address that the manual uses. The pages load from loopback, where they have all their features.
server.address = '127.0.0.1:7700';
server.publicHost = '192.168.1.20';
const publisher = await Publisher.start(server.dir, process.env.HOUSEHOLD_HOSTS);
const browser = await launch('chromium');
const camera = new Camera(browser, folder);

try {
  await server.start('', { 'allow-fetch': HOSTS.join(',') });
  server.claimAndScan();
  const ann = await camera.open('desktop');
  await ann.logIn(server.url, 'Ann');

  await takeDesktop(camera, server, ann);
  await takeHome(camera, server);
  await takeParty(camera, server, ann);
  assert.deepEqual(camera.problems, []);
} finally {
  publisher.close();
  await Promise.all([browser.close(), server.remove()]);
}
