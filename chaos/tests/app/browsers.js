// Browsers behind one interface: the few methods of Puppeteer's page that tab.js uses.

import { execFileSync, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { freePort, until } from './server.js';

// Only `require` looks in NODE_PATH.
export const require = createRequire(import.meta.url);

const CHROMIUM_FLAGS = [
  '--disable-gpu',
  // Each window would start renderers for its own toolbar.
  '--disable-features=InitialWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,WebUIReloadButton,PreloadTopChromeWebUI',
  '--disable-component-update',
  '--host-resolver-rules=MAP jam.example 127.0.0.1,MAP * ~NOTFOUND,EXCLUDE 127.0.0.?',
];

/** Spare processes and software rendering at full rate starve a small machine. */
const FIREFOX_PREFS = {
  'browser.newtab.preload': false,
  'dom.ipc.processPrelaunch.enabled': false,
  'layout.frame_rate': 20,
};

/** `newPage` gives a page with its own cookies. */
export async function launch(name) {
  if (name === 'webkit') return webKit();
  const executablePath = execFileSync('which', [name === 'firefox' ? 'firefox-esr' : name], {
    encoding: 'utf8',
  }).trim();
  const args = [...CHROMIUM_FLAGS, ...(process.getuid() === 0 ? ['--no-sandbox'] : [])];
  const browser = await require('puppeteer-core').launch({
    executablePath,
    timeout: 90_000,
    ...(name === 'firefox' ? { browser: name, extraPrefsFirefox: FIREFOX_PREFS } : { args }),
  });
  const newPage = async (size) => {
    // Firefox would put all pages in one window, and throttle those in the background.
    const page = await (await browser.createBrowserContext()).newPage({ type: name === 'firefox' ? 'window' : 'tab' });
    page.setDefaultTimeout(90_000);
    await page.setViewport(size);
    if (process.env.WEB_FROM_TREE && name === 'chromium') await serveFromTree(page);
    return page;
  };
  return { newPage, close: () => browser.close() };
}

/** Takes scripts and style sheets from client/web, without bundling them, so that an edit needs no new jamd. */
async function serveFromTree(page) {
  const session = await page.createCDPSession();
  session.on('Fetch.requestPaused', ({ requestId, request: { url } }) => {
    const name = url.split(/\/web\/app\/(?:[0-9a-f]{16}\/)?/)[1];
    const body =
      name === 'bundles/main.js'
        ? Buffer.from("import '../../main.js';").toString('base64')
        : readFileSync(new URL(`../../../client/web/${name}`, import.meta.url), 'base64');
    const responseHeaders = [{ name: 'content-type', value: url.endsWith('.css') ? 'text/css' : 'text/javascript' }];
    // The page may have gone meanwhile.
    session.send('Fetch.fulfillRequest', { requestId, responseCode: 200, responseHeaders, body }).catch(() => {});
  });
  await session.send('Fetch.enable', {
    patterns: ['js', 'css'].map((type) => ({ urlPattern: `*/web/app/*.${type}` })),
  });
}

/** WebKitGTK by WebDriver. A driver has one session, so each page gets its own, on its own virtual display. */
function webKit() {
  const drivers = [];
  const newPage = async (size) => {
    const port = await freePort();
    const env = { ...process.env, WEBKIT_DISABLE_COMPOSITING_MODE: '1' };
    drivers.push(
      spawn('xvfb-run', ['-a', '-s', '-screen 0 1600x1100x24', 'WebKitWebDriver', `--port=${port}`], {
        detached: true,
        stdio: 'ignore',
        env,
      }),
    );
    let url = `http://127.0.0.1:${port}`;
    const call = async (path, body) => {
      const answer = await fetch(url + path, { method: 'POST', body: JSON.stringify(body) });
      const { value } = await answer.json();
      if (!answer.ok) throw new Error(`${value.error}: ${value.message}`);
      return value;
    };
    await until('WebKitWebDriver', () => fetch(`${url}/status`).catch(() => null));
    url += `/session/${(await call('/session', { capabilities: {} })).sessionId}`;
    await call('/window/rect', size);
    const act = (type, actions) => call('/actions', { actions: [{ type, id: type, actions }] });
    const type = (text) =>
      act(
        'key',
        [...text].flatMap((value) => [
          { type: 'keyDown', value },
          { type: 'keyUp', value },
        ]),
      );
    return {
      goto: (to) => call('/url', { url: to }),
      evaluate: (code, ...args) =>
        call('/execute/sync', { script: typeof code === 'string' ? code : `return (${code})(...arguments)`, args }),
      keyboard: { type, press: (key) => type({ ArrowUp: '\uE013', Escape: '\uE00C' }[key] ?? key) },
      mouse: {
        click: (x, y) =>
          act('pointer', [
            { type: 'pointerMove', x, y },
            { type: 'pointerDown', button: 0 },
            { type: 'pointerUp', button: 0 },
          ]),
      },
    };
  };
  const close = () => drivers.splice(0).map(({ pid }) => process.kill(-pid));
  // The drivers have their own process groups, which these signals do not reach.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => [close(), process.exit(1)]);
  return { newPage, close };
}
