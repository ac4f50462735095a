// `scripts/bench visit`: how long a guest waits for sound, and an account for Home, on a slow and distant link.

import { execFileSync } from 'node:child_process';
import { parseArgs } from 'node:util';
import { launch } from './browsers.js';
import { writeCollection } from './collection.js';
import { DistantLink } from './distant-link.js';
import { freePort, Server, until } from './server.js';
import { Tab } from './tab.js';

const { values } = parseArgs({
  options: {
    kbps: { type: 'string', default: '1000' },
    'rtt-ms': { type: 'string', default: '100' },
    'song-secs': { type: 'string', default: '240' },
    albums: { type: 'string', default: '24' },
    runs: { type: 'string', default: '5' },
    verbose: { type: 'boolean' },
  },
});
const SLOW = { kbps: Number(values.kbps), rttMs: Number(values['rtt-ms']) };
const UNLIMITED = { kbps: Infinity, rttMs: 0 };
const RENDITIONS = [24, 96, 160];
const VISITS = ['first', 'return'];

/** Runs in the page before its own scripts. Notes when each step is reached, in ms since the navigation began. */
function noteSteps() {
  const steps = {};
  window.steps = steps;
  const selectors = { button: '#come-in, #listen:not([hidden])', home: '#view .shelf' };
  new MutationObserver(() => {
    for (const [step, selector] of Object.entries(selectors))
      if (!steps[step] && document.querySelector(selector))
        requestAnimationFrame(() => {
          steps[step] ??= performance.now();
        });
  }).observe(document, { childList: true, subtree: true, attributeFilter: ['hidden'] });
  addEventListener('click', ({ timeStamp }) => Object.assign(steps, { tap: timeStamp }), { capture: true });

  const { start } = AudioBufferSourceNode.prototype;
  AudioBufferSourceNode.prototype.start = function (atSecs) {
    steps.sound ??= performance.now() + 1_000 * (atSecs - this.context.currentTime);
    start.call(this, atSecs);
  };
}

/** Runs in the page. The HTTP requests that went over the link, and had ended by then. */
function requestsUntil(untilMs) {
  return performance
    .getEntries()
    .filter((entry) => entry.transferSize > 0 && entry.responseEnd <= untilMs)
    .map(({ name, startTime, responseEnd, transferSize }) => ({ name, startTime, responseEnd, transferSize }));
}

/** A new tab with the cookies and the cache of `context`, and without open connections. */
async function openTab(context, size, url) {
  const newPage = async (viewport) => {
    const page = await context.newPage();
    await page.setViewport(viewport);
    return page;
  };
  const tab = await Tab.open({ newPage }, size);
  await tab.page.evaluateOnNewDocument(noteSteps);
  link.disconnect();
  await tab.page.goto(url);
  return tab;
}

/** A browser profile that has never seen the node. */
async function newProfile() {
  return (await Tab.open(browser, 'phone')).page.browserContext();
}

const reached = (tab, step) => tab.waitFor(`the step "${step}"`, (step) => window.steps[step], step);

/** Closes the tab, and gives one row's figures. */
async function figures(tab, ms, untilMs) {
  const requests = await tab.run(requestsUntil, untilMs);
  if (values.verbose) console.error(await tab.run(() => window.steps));
  for (const { name, startTime, responseEnd, transferSize } of values.verbose ? requests : [])
    console.error(startTime.toFixed(0), responseEnd.toFixed(0), transferSize, new URL(name).pathname);
  await tab.page.close();
  return { ms, requests: requests.length, kB: requests.reduce((sum, it) => sum + it.transferSize, 0) / 1_000 };
}

/** The time between the button and the tap is the guest's own, and does not count. */
async function guestVisit(context, kind, invite) {
  // The first visit has left the start of the song in the cache.
  server.jam('seek', `${kind === 'first' ? 0 : Math.round(values['song-secs'] / 2)}`);
  const tab = await openTab(context, 'phone', invite);
  const buttonMs = await reached(tab, 'button');
  // A member enters without the form.
  await tab.tap(kind === 'first' ? '#come-in' : '#listen');
  const soundMs = await reached(tab, 'sound');
  return figures(tab, buttonMs + soundMs - (await reached(tab, 'tap')), soundMs);
}

async function homeVisit(context) {
  const tab = await openTab(context, 'desktop', url);
  const homeMs = await reached(tab, 'home');
  return figures(tab, homeMs, homeMs);
}

/** A profile that has a login, and an empty cache. */
async function loggedInProfile() {
  Object.assign(link, UNLIMITED);
  const tab = await Tab.open(browser, 'desktop');
  await tab.logIn(url, 'Ann');
  await tab.load('about:blank');
  await (await tab.page.createCDPSession()).send('Network.clearBrowserCache');
  return tab.page.browserContext();
}

async function measure(title, makeProfile, visit) {
  const runs = { first: [], return: [] };
  for (let run = 0; run < values.runs; run += 1) {
    const context = await makeProfile();
    Object.assign(link, SLOW);
    for (const kind of VISITS) runs[kind].push(await visit(context, kind));
    await context.close();
  }

  for (const kind of VISITS) {
    const median = (field) => runs[kind].map((it) => it[field]).sort((a, b) => a - b)[runs[kind].length >> 1];
    console.log(
      `| ${title}, ${kind} visit | ${['ms', 'requests', 'kB'].map((it) => median(it).toFixed(0)).join(' | ')} |`,
    );
  }
}

/** Starts a room that plays noise, and returns a guest's link once a first listener has had the song transcoded. */
async function startParty() {
  const song = `${server.dir}/noise.flac`;
  const noise = `anoisesrc=duration=${values['song-secs']}:color=pink:amplitude=0.3:seed=1`;
  execFileSync('ffmpeg', ['-v', 'error', '-f', 'lavfi', '-i', noise, '-ac', '2', '-sample_fmt', 's16', song]);
  server.jam('create', 'Bench');
  server.jam('add', song);
  server.jam('repeat', 'one');
  server.jam('play');

  const invite = server.jam('invite').link;
  const tab = await Tab.open(browser, 'phone');
  await tab.enter(invite, 'Sam', '#come-in');
  const countRenditions = async () => {
    const { visit } = await import('/web/app/state/visit.js');
    return visit.state.spans.find((span) => span.song)?.song.renditions.length;
  };
  await until('the renditions', async () => (await tab.run(countRenditions)) === RENDITIONS.length);
  await tab.page.close();
  return invite;
}

const server = new Server();
const link = new DistantLink();
const port = await freePort();
// Browsers treat this name as plain HTTP on a network, unlike a loopback address.
const url = `http://jam.example:${await link.listen(port)}`;
const browser = await launch('chromium');
try {
  writeCollection(server.music, Number(values.albums), 4);
  server.address = `127.0.0.1:${port}`;
  await server.start('', { renditions: RENDITIONS.join(), 'public-url': url });
  server.claimAndScan();
  const invite = await startParty();

  console.log(`| At ${SLOW.kbps} kbit/s and ${SLOW.rttMs} ms | ms | Requests | kB |\n| --- | --- | --- | --- |`);
  await measure('From the link to sound', newProfile, (context, kind) => guestVisit(context, kind, invite));
  await measure('Home to its text', loggedInProfile, homeVisit);
} finally {
  await browser.close();
  link.close();
  await server.remove();
}
