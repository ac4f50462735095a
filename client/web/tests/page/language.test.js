// How the page chooses its language, and how it translates.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

const APP = new URL('../../', import.meta.url);

/** Runs choose-language.js in a browser with these languages. The texts have not loaded yet. */
function choose(languages, override = null) {
  const document = {
    currentScript: { dataset: { folder: 'languages/', languages: 'de fr ja pt pt-AO zh-Hans' } },
    documentElement: { style: { removeProperty: (name) => delete document.documentElement.style[name] } },
    scripts: [],
    write: (markup) => document.scripts.push({ src: markup.match(/src="(.*)"/)[1] }),
    querySelectorAll: () => [],
  };
  const page = { document, navigator: { languages }, localStorage: { getItem: () => override } };
  runInNewContext(readFileSync(new URL('choose-language.js', APP), 'utf8'), page);
  return { language: page.jamLanguage, root: document.documentElement, script: document.scripts[0] };
}

let imports = 0;
/** A new instance of ui/language.js in a browser whose language has this catalog. */
async function translator(tag, catalog) {
  const { language, script } = choose([tag]);
  for (const [key, text] of Object.entries(catalog)) language.texts[language.idOf(key)] = text;
  script.onload();

  globalThis.jamLanguage = language;
  const module = await import(new URL(`ui/language.js?${++imports}`, APP));
  delete globalThis.jamLanguage;
  return module;
}

test('the first of the browser’s languages that is offered wins, unless the device has an override', () => {
  const chosen = (languages, override) => choose(languages.split(' '), override).language.tag;
  assert.deepEqual(
    ['pt-BR', 'pt-PT', 'pt-AO', 'zh', 'zh-CN', 'zh-TW ja', 'sv fr-CA de', 'en-GB de', 'sv', 'no_tag de'].map((it) =>
      chosen(it),
    ),
    ['pt', 'pt', 'pt-AO', 'zh-Hans', 'zh-Hans', 'ja', 'fr', 'en', 'en', 'de'],
  );
  assert.deepEqual(
    ['ja', 'en', '', 'sv', '"><b>'].map((override) => chosen('de', override)),
    ['ja', 'en', 'de', 'de', 'de'],
  );
});

test('a bare tag does not give a reader of Traditional Chinese the simplified script', () => {
  const lists = ['zh-TW zh en-US en', 'zh-HK zh ja', 'zh-Hant zh', 'zh-TW zh-CN zh', 'zh-CN zh', 'sv zh'];
  assert.deepEqual(
    lists.map((languages) => choose(languages.split(' ')).language.tag),
    ['en', 'ja', 'en', 'zh-Hans', 'zh-Hans', 'zh-Hans'],
  );
});

test('an English page keeps the date format of a browser whose language it lacks', () => {
  const dateLocale = (languages, override) => {
    const { language, script } = choose(languages.split(' '), override);
    script?.onload();
    return language.dateLocale ?? language.locale;
  };
  assert.deepEqual(
    ['ru-RU ru en-US en', 'it', 'zh-TW zh', 'en-GB', 'de-AT', 'sv-SE de', 'no_tag'].map((it) => dateLocale(it)),
    ['ru-RU', 'it', 'zh-TW', 'en-GB', 'de-AT', 'de-SE', 'en'],
  );
  assert.equal(dateLocale('de-AT', 'en'), 'en-AT');
});

test('the page is hidden until its texts have loaded, and English if they fail', () => {
  const loaded = choose(['de-AT']);
  assert.equal(loaded.script.src, 'languages/de.js');
  assert.equal(loaded.root.style.visibility, 'hidden');
  loaded.script.onload();
  assert.deepEqual(
    [loaded.root.style.visibility, loaded.root.lang, loaded.language.locale],
    [undefined, 'de', 'de-AT'],
  );

  const failed = choose(['de-AT']);
  failed.script.onerror();
  assert.deepEqual([failed.root.style.visibility, failed.language.locale], [undefined, 'en-AT']);

  assert.equal(choose(['en-GB']).script, undefined);
});

test('a text has the hash that the node gives it', () => {
  assert.equal(choose([]).language.idOf('Who’s here'), 'e4c57a5f');
});

test('without a browser, texts are English', async () => {
  const { locale, plural, t, tIn } = await import(new URL('ui/language.js', APP));
  assert.equal(locale, 'en');
  assert.equal(t('{{name}} is no. {{place}}', { name: '{{place}} $&', place: 1200 }), '{{place}} $& is no. 1,200');
  assert.equal(tIn('verb', 'Queue'), 'Queue');
  assert.equal(plural(1, '{{count}} song', '{{count}} songs'), '1 song');
});

test('texts, contexts, elements, lists and numbers follow the language', async () => {
  const { list, number, parts, t, tIn } = await translator('de', {
    Queue: 'Warteschlange',
    Queue_verb: 'Einreihen',
    'Added by {{name}}': '{{name}} hat es <b>hinzugefügt</b>',
  });
  assert.deepEqual([t('Queue'), tIn('verb', 'Queue'), t('Missing')], ['Warteschlange', 'Einreihen', 'Missing']);
  const name = { nodeType: 1 };
  assert.deepEqual(parts('Added by {{name}}', { name }), [name, ' hat es <b>hinzugefügt</b>']);
  assert.deepEqual(
    [list(['A', 'B', 'C']), list(['A', 'B'], 'disjunction'), number(1200.5)],
    ['A, B und C', 'A oder B', '1.200,5'],
  );
});

test('a plural takes the language’s form, and a missing one the English form', async () => {
  const { plural } = await translator('fr', {
    '{{count}} songs_count_one': '{{count}} titre',
    '{{count}} songs_count_other': '{{count}} titres',
  });
  const songs = (count) => plural(count, '{{count}} song', '{{count}} songs').replace(/\s/g, ' ');
  assert.deepEqual([0, 2, 1e6].map(songs), ['0 titre', '2 titres', '1 000 000 titres']);
  assert.equal(plural(0, '{{count}} album', '{{count}} albums'), '0 albums');
});

test('sentences and the items of a list are joined as the language does it', async () => {
  const japanese = await translator('ja', {});
  assert.equal(japanese.paragraph('一。', '', '二？', false, 'Untranslated.', '三。'), '一。二？Untranslated. 三。');

  const german = await translator('de', {});
  assert.equal(german.paragraph(undefined, 'Eins.', 'Zwei.'), 'Eins. Zwei.');

  const chinese = await translator('zh-CN', {});
  assert.deepEqual([japanese.COMMA, chinese.COMMA, german.COMMA], ['、', '、', ', ']);
});
