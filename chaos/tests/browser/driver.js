// Drives one page of a running Chromium for driver.rs: a line of JSON in, a line of JSON out.

import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

// Only `require` looks in NODE_PATH.
const puppeteer = createRequire(import.meta.url)('puppeteer-core');
const browser = await puppeteer.connect({
  browserWSEndpoint: process.argv[2],
  defaultViewport: null,
  networkEnabled: false,
});
const page = await browser.newPage();
const session = await page.createCDPSession();
page.setDefaultTimeout(90_000);
// The app has so many modules that the default buffer could miss the audio requests.
await page.evaluateOnNewDocument(() => performance.setResourceTimingBufferSize(2_000));

const actions = {
  async open(link) {
    // A link that differs only in its fragment would load nothing.
    await page.goto('about:blank');
    await page.goto(link);
  },
  preload: (script) => page.evaluateOnNewDocument(script),
  click: (id) => page.locator(`#${id}`).click(),
  fill: (id, text) => page.locator(`#${id}`).fill(text),
  upload: async (id, path) => (await page.waitForSelector(`#${id}`)).uploadFile(path),
  hide: async () => (await browser.newPage()).bringToFront(),
  show: () => page.bringToFront(),
  // `page.evaluate` counts as a user gesture, which would let sound start without a tap.
  async evaluate(expression) {
    const reply = await session.send('Runtime.evaluate', { expression, awaitPromise: true, returnByValue: true });
    if (reply.exceptionDetails) throw new Error(reply.result.description);
    return reply.result.value;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [action, values] = JSON.parse(line);
  try {
    console.log(JSON.stringify({ Ok: (await actions[action](...values)) ?? null }));
  } catch (error) {
    console.log(JSON.stringify({ Err: String(error) }));
  }
}
await browser.disconnect();
