// The page as people use it, but for its sound: the owner in Chromium, and a guest in Firefox. `scripts/test --web` runs this
// against a cluster in which Ann has an account. Arguments: a folder for files, and one for screenshots.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, test } from 'node:test';

import { Tab } from './browser.mjs';

const [files, shots] = process.argv.slice(2);
const origin = `http://${process.env.JAM_SERVERS.split(',')[0]}`;
const run = (program, ...words) => execFileSync(program, words, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
const jam = (...words) => JSON.parse(run('jam', '--json', ...words).split('\n').at(-1));
const titles = () => jam('status').queue.map((entry) => entry.title);

/** A copy of one of Jam's tunes under other tags, with a cover. */
function song(title, artist, colours) {
  const path = `${files}/${Buffer.from(title).toString('hex').slice(0, 16)}.mp3`;
  const cover = `gradients=s=600x600:c0=${colours[0]}:c1=${colours[1]}:x0=0:y0=0:x1=599:y1=599:n=2:r=1:d=1`;
  const tags = ['-metadata', `title=${title}`, '-metadata', `artist=${artist}`, '-disposition:v', 'attached_pic'];
  run('ffmpeg', '-i', 'docs/tunes/lantern-street.mp3', '-f', 'lavfi', '-i', cover, '-map', '0:a', '-map', '1', '-c:a', 'copy', '-c:v', 'mjpeg', ...tags, path);
  return path;
}

let room, ann, sam, link;

before(async () => {
  room = jam('create', 'Friday night').room;
  jam('add', song('Harbour Lights', 'The Night Ferries', ['0x14356b', '0xffb070']), 'docs/tunes/slow-tide.opus');
  jam('add', 'docs/tunes/lantern-street.mp3', song('<script>alert(1)</script> 夜 שלום', '<b>Mallory</b>', ['red', 'blue']));
  jam('note', '2', 'for the way home');
  jam('repeat', 'one');
  ann = await Tab.open('chromium');
  sam = await Tab.open('firefox-esr');
});

after(() => Promise.all([ann?.browser.close(), sam?.browser.close()]));

test('the owner logs in, and stays logged in without a token that a script could keep', async () => {
  await ann.page.goto(origin);
  await ann.says('#come-in', 'Log in');
  await ann.look(shots, 'login');
  await ann.page.type('#name', 'Ann');
  await ann.page.type('#password', 'wrong horse\n');
  await ann.says('form [role=alert]', 'is wrong');
  await ann.page.locator('#password').fill('correct horse');
  await ann.tap('#come-in');
  await ann.says('#rooms', 'Friday night');
  await ann.look(shots, 'rooms');
  await ann.tap('#rooms a');
  await ann.says('#room-name', 'Friday night');
  assert.doesNotMatch(await ann.page.evaluate(() => document.cookie + JSON.stringify(localStorage)), /eyJ|jam-/);
  await ann.tap('#toggle');
  await ann.tap('#play-unheard');
  await ann.says('#step', 'In sync');
});

test('the QR code of an invite is its link', async () => {
  await ann.tap('#open-invite');
  await ann.says('#invite-state', 'lets 1,000 people in');
  await ann.look(shots, 'invite');
  link = await ann.page.$eval('#invite-link', (field) => field.value);
  assert.equal(run('zbarimg', '--raw', `${shots}/invite-phone-dark.png`), link);
  await ann.page.keyboard.press('Escape');
});

test('a guest comes in by Firefox and adds files', async () => {
  await sam.page.goto(link);
  await sam.page.locator('#name').fill('Sam');
  await sam.tap('#as-remote');
  await sam.says('#title', 'Harbour Lights');
  await ann.tap('#tab-people');
  await ann.says('#listeners', 'Silent');
  await ann.tap('#tab-queue');
  assert.equal(await sam.page.evaluate(() => location.hash), '');
  const input = await sam.page.waitForSelector('#files');
  await input.uploadFile(song('Paper Boats', 'Sam and the Puddles', ['teal', 'yellow']), `${process.cwd()}/README.md`);
  await ann.says('#queue', 'Paper Boats');
  await sam.says('#uploads [role=alert]', 'README.md');
  await sam.tap('#tab-queue');
  await sam.says('#queue', 'Paper Boats');
  assert.equal(await sam.page.$$eval('#queue .remove', (buttons) => buttons.length), 1, 'only the own song can be removed');
  await sam.page.screenshot({ path: `${shots}/guest-firefox.png`, fullPage: true });
  await ann.look(shots, 'room');
});

test('both browsers decode Opus from the middle of a segment as the node does', async () => {
  const compare = async (track) => {
    const [{ Nodes }, { Rendition }] = await Promise.all(['net/nodes', 'sound/rendition'].map((it) => import(`/web/app/${it}.js`)));
    const [nodes, path] = [new Nodes(), `/audio/${track}/96`];
    await nodes.renew();
    const manifest = JSON.parse(new TextDecoder().decode((await nodes.get(`${path}/manifest.json`)).bytes));
    const [own, nodesOwn] = await Promise.all([false, true].map((isPcm) => new Promise(async (resolve, reject) => {
      // All renditions read into the same buffer.
      const read = () => structuredClone(rendition.read(9.5e9, 10.5e9));
      const rendition = new Rendition(path, manifest, isPcm, (succeeds) => (succeeds ? read() && resolve(read()) : reject()));
      for (const index of [1, 2]) rendition.held.set(index, (await nodes.get(rendition.pathOf(index))).bytes);
      if (read()) resolve(read());
    })));
    return own.channels[0].reduce((most, sample, n) => Math.max(most, Math.abs(sample - nodesOwn.channels[0][n])), 0);
  };
  const { track } = jam('status');
  for (const tab of [ann, sam]) assert.ok((await tab.page.evaluate(compare, track)) < 0.005);
});

test('the queue is edited by dragging and by keys, and titles stay text', async () => {
  // The first row is a heading.
  const waiting = (number) => `#queue li:nth-child(${number + 1})`;
  const [grip, height] = await ann.page.$eval(waiting(1), (row) => [row.querySelector('.grip').id, row.offsetHeight]);
  await ann.drag(`${waiting(1)} .grip`, 0, 2 * height);
  await ann.says('#toast', 'Slow Tide is number 3 now');
  await ann.says(waiting(3), 'Slow Tide');
  await ann.page.focus(`${waiting(3)} .grip`);
  await ann.page.keyboard.press('ArrowUp');
  await ann.says(waiting(2), 'Slow Tide');
  assert.equal(await ann.page.evaluate(() => document.activeElement.id), grip);
  await ann.says(waiting(3), '<script>');
  await ann.drag(`${waiting(3)} .lines`, 170, 0);
  await ann.says('#toast', 'Removed <script>');
  assert.deepEqual(titles(), ['Harbour Lights', 'Lantern Street', 'Slow Tide', 'Paper Boats']);
});

test('a song of the cluster is found and added', async () => {
  await ann.tap('#open-add');
  await ann.says('#found', 'Paper Boats');
  await ann.look(shots, 'add');
  const [chooser] = await Promise.all([ann.page.waitForFileChooser(), ann.tap('#drop')]);
  assert.ok(chooser.isMultiple());
  await ann.page.type('#search', 'tide');
  await ann.page.waitForFunction(() => location.search.endsWith('tide') && document.querySelectorAll('#found li').length === 1);
  await ann.tap('#found .plus');
  await ann.tap('#confirm');
  await ann.says('#toast', 'Added Slow Tide');
});

test('a file that is dropped on the page is added', async () => {
  const session = await ann.page.createCDPSession();
  const data = { items: [], files: [song('Dropped', 'Ann', ['green', 'white'])], dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver', 'drop']) await session.send('Input.dispatchDragEvent', { type, x: 100, y: 300, data });
  await ann.says('#toast', 'Added Dropped');
});

test('a trim is kept, and the room is sought by keys', async () => {
  await ann.tap('#step');
  await ann.tap('#calibration');
  await ann.tap('#trim-steps button:last-child');
  await ann.tap('#clicks');
  await ann.says('#trim', '20 ms');
  assert.ok(await ann.page.$eval('#clicks', (box) => box.checked));
  await ann.look(shots, 'sound');
  await ann.page.reload();
  await ann.tap('#listen');
  await ann.says('#step', 'In sync');
  await ann.tap('#step');
  await ann.tap('#calibration');
  await ann.says('#trim', 'ms');
  assert.equal(await ann.page.$eval('#trim', (trim) => trim.textContent), '20 ms');
  await ann.tap('#close-dialog');
  await ann.tap('#expand');
  await ann.page.waitForSelector('#player.full');
  const { revision } = jam('status');
  await ann.page.focus('#seek');
  await ann.page.keyboard.press('ArrowLeft');
  await ann.tap('#toggle');
  await ann.says('#step', 'Paused');
  assert.equal(jam('status').revision, revision + 2);
  await ann.tap('#toggle');
  await ann.tap('#collapse');
  await ann.page.waitForSelector('#player.docked');
});

test('a vote skips, the owner changes the rules, and a kick ends the visit', async () => {
  await sam.tap('#vote');
  await sam.says('#vote', '1 of 2');
  jam('vote');
  await sam.says('#title', 'Lantern Street');
  await ann.says('#activity', 'skipped by vote');
  await ann.tap('#tab-queue');
  await ann.tap('#open-settings');
  await ann.tap('#setting-guests-skip');
  await sam.page.waitForSelector('#skip', { visible: true });
  await ann.look(shots, 'rules');
  await ann.tap('#tab-people');
  await ann.tap('#members button');
  await ann.tap('.menu ::-p-text(Remove or ban)');
  await ann.tap('#kick');
  await sam.says('#door-about', 'You are not at this party');
});

test('the wall screen shows a link that leads in', async () => {
  await ann.page.goto(link.replace('#', '/screen#'));
  await ann.says('#title', 'Lantern Street');
  await ann.says('#wall-invite', 'Scan');
  await ann.look(shots, 'screen');
  assert.equal(run('zbarimg', '--raw', `${shots}/screen-desktop-dark.png`), link);
  await ann.page.goto(`${origin}/account`);
  await ann.tap('#log-out');
  await ann.says('#come-in', 'Log in');
  await ann.page.goto(link);
  await ann.says('#door-about', 'You are invited');
  await ann.look(shots, 'door');
  await ann.tap('#come-in');
  await ann.says('#title', 'Lantern Street');
  jam('close', room);
  await ann.says('#door-about', 'has been ended');
});

test('nothing went wrong meanwhile', () => {
  assert.deepEqual([...ann.problems, ...sam.problems], []);
  assert.equal(ann.seen.size, 14, `of the 14 types of messages, these were checked: ${[...ann.seen]}`);
});
