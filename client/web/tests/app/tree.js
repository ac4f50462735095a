// Answers a Chromium page's requests for the app's files, so that an edit or a language needs no new jamd.

import { readdirSync, readFileSync } from 'node:fs';

const APP = new URL('../../', import.meta.url);
const read = (name) => readFileSync(new URL(name, APP), 'utf8');

/** The content of a file in client/web/languages. That of `en` lists every text. */
export const readCatalog = (tag) => JSON.parse(read(`languages/${tag}.json`));

/** With `WEB_FROM_TREE`, takes scripts, style sheets and languages from client/web, without bundling them. */
export async function serveFiles(page, catalog) {
  const patterns = process.env.WEB_FROM_TREE ? ['*.js', '*.css'] : catalog && ['*/languages/*.js'];
  if (!patterns) return;

  const session = await page.createCDPSession();
  session.on('Fetch.requestPaused', ({ requestId, request: { url } }) => {
    const name = url.split(/\/web\/app\/(?:[0-9a-f]{16}\/)?/)[1];
    const body = Buffer.from(contentOf(name, catalog)).toString('base64');
    const type = url.endsWith('.css') ? 'text/css' : 'text/javascript';
    const responseHeaders = [{ name: 'content-type', value: `${type}; charset=utf-8` }];
    // The page may have gone meanwhile.
    session.send('Fetch.fulfillRequest', { requestId, responseCode: 200, responseHeaders, body }).catch(() => {});
  });
  await session.send('Fetch.enable', { patterns: patterns.map((it) => ({ urlPattern: `*/web/app/${it}` })) });
}

function contentOf(name, catalog) {
  if (name === 'bundles/main.js') return "import '../../main.js';";
  if (name === 'boot.js') return chooseLanguage() + read(name);
  const tag = name.match(/^languages\/(.+)\.js$/)?.[1];
  return tag ? languageScript(catalog ?? readCatalog(tag)) : read(name);
}

/** The document comes from the node, so this replaces what its inline script has chosen, if it has one. */
function chooseLanguage() {
  const tags = readdirSync(new URL('languages', APP)).map((name) => name.replace('.json', ''));
  return `Object.assign(document.currentScript.dataset, {
    folder: new URL('languages/', document.currentScript.src).href,
    languages: '${tags.filter((tag) => tag !== 'en').join(' ')}',
  });
  ${read('choose-language.js')}`;
}

/** Has the effect of the script that cluster/web/src/languages.rs makes. */
function languageScript(catalog) {
  const entries = JSON.stringify(Object.entries(catalog).filter(([, text]) => text));
  return `jamLanguage.texts = Object.fromEntries(${entries}.map(([key, text]) => [jamLanguage.idOf(key), text]));`;
}
