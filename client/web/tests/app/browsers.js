// Browsers behind one interface: the few methods of Puppeteer's page that tab.js uses.

import { execFileSync, spawn } from 'node:child_process';
import { createRequire } from 'node:module';
import { freePort, until } from './server.js';
import { serveFiles } from './tree.js';

// Only `require` looks in NODE_PATH.
export const require = createRequire(import.meta.url);

const CHROMIUM_FLAGS = [
  '--accept-lang=en-US',
  '--disable-gpu',
  // Each window would start renderers for its own toolbar.
  '--disable-features=InitialWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,WebUIReloadButton,PreloadTopChromeWebUI',
  '--disable-component-update',
  '--host-resolver-rules=MAP jam.example 127.0.0.1,MAP * ~NOTFOUND,EXCLUDE 127.0.0.?,EXCLUDE 192.0.2.1',
];

/** Spare processes and software rendering at full rate starve a small machine. */
const FIREFOX_PREFS = {
  'browser.newtab.preload': false,
  'dom.ipc.processPrelaunch.enabled': false,
  'layout.frame_rate': 20,
};

/**
 * `newPage` gives a page with its own cookies, in English. In Chromium, its option `languages` sets the browser's
 * languages, as in `de-AT,en`, and `catalog` replaces the file of the language that the page then chooses.
 */
export async function launch(name) {
  if (name === 'webkit') return webKit();
  const executablePath = execFileSync('which', [name === 'firefox' ? 'firefox-esr' : name], {
    encoding: 'utf8',
  }).trim();
  const args = [...CHROMIUM_FLAGS, ...(process.getuid() === 0 ? ['--no-sandbox'] : [])];
  const extraPrefsFirefox = { ...FIREFOX_PREFS, 'intl.accept_languages': 'en-US' };
  const browser = await require('puppeteer-core').launch({
    executablePath,
    timeout: 90_000,
    ...(name === 'firefox' ? { browser: name, extraPrefsFirefox } : { args }),
  });
  const newPage = async (size, { languages, catalog } = {}) => {
    // Firefox would put all pages in one window, and throttle those in the background.
    const page = await (await browser.createBrowserContext()).newPage({ type: name === 'firefox' ? 'window' : 'tab' });
    page.setDefaultTimeout(90_000);
    await page.setViewport(size);
    if (languages) {
      const session = await page.createCDPSession();
      const userAgent = await browser.userAgent();
      await session.send('Emulation.setUserAgentOverride', { userAgent, acceptLanguage: languages });
    }
    if (name === 'chromium') await serveFiles(page, catalog);
    return page;
  };
  return { newPage, close: () => browser.close() };
}

/** WebKitGTK by WebDriver. A driver has one session, so each page gets its own, on its own virtual display. */
function webKit() {
  const drivers = [];
  const newPage = async (size) => {
    const port = await freePort();
    const env = { ...process.env, LC_ALL: 'C.UTF-8', WEBKIT_DISABLE_COMPOSITING_MODE: '1' };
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
