// The manual's pictures of the web app, from a real node. scripts/screens runs it.
// Arguments: the folder to write to, and the music of pictures/library.js.

import assert from 'node:assert/strict';
import { launch } from './browsers.js';
import { Camera } from './pictures/camera.js';
import { takeDesktop } from './pictures/desktop.js';
import { takeHome } from './pictures/home.js';
import { takeParty } from './pictures/party.js';
import { Publisher } from './pictures/publisher.js';
import { Server } from './server.js';

const [folder, music] = process.argv.slice(2);
const server = new Server();
server.music = music;
// The QR codes in the pictures must lead nowhere, and this domain is reserved for examples.
server.publicHost = 'jam.example';
const publisher = await Publisher.start(server.dir);
const browser = await launch('chromium');
const camera = new Camera(browser, folder);

try {
  await server.start('', { 'allow-fetch': publisher.host });
  server.claimAndScan();
  const ann = await camera.open('desktop');
  await ann.logIn(server.url, 'Ann');

  await takeDesktop(camera, server, ann);
  await takeHome(camera, server, publisher);
  await takeParty(camera, server, ann);
  assert.deepEqual(camera.problems, []);
} finally {
  publisher.close();
  await Promise.all([browser.close(), server.remove()]);
}
