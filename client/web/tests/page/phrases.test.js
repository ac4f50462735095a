// The node's phrases, checked against the page's texts.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../../../..', import.meta.url));
/** Codes that only nodes and `jam` get, or after which the page recovers by itself. */
const NOT_SHOWN = `not_leader slow_watcher peer_token token_expired node_replaced level_held other_cluster hash_mismatch
  wrong_offset incomplete manifest_changed session_expired stale number_reused lease_expired usage timeout upload_broken
  unknown_session_expired unimplemented malformed_reply session_damaged too_many_sessions some_failed unhealthy
  backup_unusable not_confirmed audio local unwritten`.split(/\s+/);
/** For these, "Something went wrong. Try again." says it all. */
const GENERAL = ['internal', 'unknown', 'changed'];
/** The page sends such a request again, and in the end says that the server is not ready. */
const RETRIED = 'unavailable';

globalThis.jamLanguage = {
  locale: 'de',
  idOf: (key) => key,
  texts: {
    'Technical detail: {{text}}': 'Technisch: {{text}}',
    'It waits for {{machine}} to come back.': '{{machine}} muss erst zurückkommen.',
    'New arrivals': 'Neuzugänge',
    "{{name}}'s party": 'Party von {{name}}',
  },
};
const { loadPhrases, parseWorded, word } = await import('../../phrases.js');
const { NAMES } = await import('../../phrases/names.js');
const { RARE, SUMMARIES } = await import('../../phrases/rare.js');
const { explain, FAILURES } = await import('../../texts.js');
const { listTitle } = await import('../../state/list-titles.js');
const { failureOf } = await import('../../net/failure.js');

const read = (path) => readFileSync(join(ROOT, path), 'utf8');

/** The Rust in a folder, without tests and comments. Strings that span lines are joined. */
function sourceIn(folder) {
  const sources = readdirSync(join(ROOT, folder), { withFileTypes: true }).map((entry) => {
    const path = join(folder, entry.name);
    if (/^(tests|target)\b/.test(entry.name)) return '';
    if (entry.isDirectory()) return sourceIn(path);
    if (!entry.name.endsWith('.rs')) return '';
    const [code] = read(path).split('#[cfg(test)]\nmod tests {');
    const lines = code.replace(/\\\n\s*/g, '').split('\n');
    return lines.filter((line) => !line.trimStart().startsWith('//')).join('\n');
  });
  return sources.join('\n');
}

const source = ['proto', 'cluster', 'client/bridge', 'client/listener/src/listener'].map(sourceIn).join('\n');

/** The phrases that the node makes, each with the names of its values. */
function madePhrases() {
  const macro = /(?:phrase|reject|refuse)!\(\s*(?:\w+::)?(\w+),\s*"(?:[^"\\]|\\.)*"((?:[^()]|\([^()]*\))*)\)/g;
  const byMacro = [...source.matchAll(macro)];
  const byHand = [...source.matchAll(/Phrase::new\("(?!other")(\w+)"\)((?:\s*\.with\([^()]*\))*)/g)];
  const namesIn = (text, pattern) => [...text.matchAll(pattern)].map(([, name]) => name);
  return [
    ...byMacro.map(([, id, rest]) => ({ id, names: namesIn(rest, /,\s*(\w+)/g) })),
    ...byHand.map(([, id, rest]) => ({ id, names: namesIn(rest, /\.with\("(\w+)"/g) })),
  ];
}

test('a rare text replaces the English once it has loaded', async () => {
  const why = { id: 'other', values: { text: 'os error 5' } };
  const folder = { problem: 'English', problem_phrase: { id: 'unreadable_file', values: {}, why } };
  const newer = { problem: 'English', problem_phrase: { id: 'of_a_newer_node', values: {} } };
  const mix = { title: 'English', title_phrase: { id: 'daily_mix_number', values: { count: '2' } } };

  const { value, loading } = parseWorded(JSON.stringify([folder, newer, mix]));
  assert.equal(value[2].title, 'Daily mix 2');
  await loading;
  assert.equal(value[0].problem, "It can't be read. Technisch: os error 5");
  assert.equal(value[1].problem, 'English');
});

test('the names of a machine and of a playlist are not translated', async () => {
  await loadPhrases();
  const machine = { waits_for: 'English', waits_for_phrase: { id: 'come_back', values: { machine: 'Tom and Ann' } } };
  const playlist = { title: 'New arrivals' };
  const mix = { title: 'New arrivals', title_phrase: { id: 'new_arrivals', values: {} } };

  const { value } = parseWorded(JSON.stringify([machine, playlist, mix]));
  assert.equal(value[0].waits_for, 'Tom and Ann muss erst zurückkommen.');
  assert.equal(listTitle(value[1].title), 'New arrivals');
  assert.equal(listTitle(value[2].title), 'Neuzugänge');
});

test('a title inside another one is translated only if Jam has worded it', () => {
  const radio = (inner) => word({ id: 'radio', values: { title: 'New arrivals', inner } });
  assert.equal(radio('new_arrivals'), 'Neuzugänge radio');
  assert.equal(radio(''), 'New arrivals radio');

  const values = { title: 'New arrivals', inner: 'new_arrivals', filters: ' (♥)' };
  assert.equal(word({ id: 'filtered', values }), 'Neuzugänge (♥)');
});

test('a room is translated only by its phrase', () => {
  const named = { name: "Tom's party", name_phrase: null };
  const first = { name: "Tom's party", name_phrase: { id: 'party_of', values: { name: 'Tom' } } };

  const { value } = parseWorded(JSON.stringify([named, first]));
  assert.equal(value[0].name, "Tom's party");
  assert.equal(value[1].name, 'Party von Tom');
});

test('an error has a phrase, unless its code says it all or it is marked as one for programs', () => {
  const codes = read('proto/src/error_code.rs').matchAll(/^ {4}(\w+) = "(\w+)", \w+/gm);
  const codeOf = Object.fromEntries([...codes].map(([, variant, code]) => [variant, code]));
  const saysAll = [...Object.keys(FAILURES), ...GENERAL, ...NOT_SHOWN, RETRIED];

  const plain = /(?:Rejection::other\(\s*(?:ErrorCode::)?(\w+)|ApiError::(Invalid|Limit|Forbidden)\b)[^;]{0,80}/g;
  const unworded = [...source.matchAll(plain)].filter(([, ofRejection, ofError]) => {
    return !saysAll.includes(codeOf[ofRejection ?? ofError]);
  });
  const places = unworded.map(([place]) => place.replace(/\s+/g, ' '));
  assert.deepEqual(
    places,
    [],
    `See "Write a message of the node" in docs/internals/translations.md:\n${places.join('\n')}`,
  );
});

test('each phrase has a text that uses only its values, and each text has a phrase', async () => {
  await loadPhrases();
  const made = madePhrases();
  // The node appends the basis of a pick to its id.
  const picks = made.filter(({ id }) => id.startsWith('pick_'));
  const withBasis = picks.flatMap(({ id, names }) => ['people', 'room'].map((to) => ({ id: `${id}_${to}`, names })));
  const phrases = [...made, ...withBasis.filter(({ id }) => id in NAMES)];
  for (const { id, names } of phrases) {
    const values = Object.fromEntries(names.map((name) => [name, '7']));
    assert.doesNotMatch(`${word({ id, values })}`, /undefined|NaN|\{\{/, id);
  }

  const unused = Object.keys({ ...NAMES, ...RARE }).filter((id) => !phrases.some((phrase) => phrase.id === id));
  assert.deepEqual(unused, []);
});

test('each error code that the page can meet has a text', () => {
  const codes = [...read('proto/src/error_code.rs').matchAll(/^ {4}\w+ = "(\w+)", \w+/gm)].map(([, code]) => code);
  assert.ok(codes.includes('no_quorum'));

  const summarized = SUMMARIES.flatMap((summary) => summary.codes.split(' '));
  const known = [...Object.keys(FAILURES), ...summarized, ...GENERAL, ...NOT_SHOWN];
  const missing = codes.filter((code) => !known.includes(code));
  assert.deepEqual(missing, []);
});

test('an error gives no advice for a terminal', async () => {
  await loadPhrases();
  const told = (code, message) => explain({ code, message });
  assert.equal(told('item_unknown', 'the library has no such id'), FAILURES.item_unknown);
  assert.match(told('person_unknown', 'there is no such account; `jam people` lists them'), /no such account$/);
});

test('an error is told by its phrase, else by its code, and English is only a marked detail', async () => {
  await loadPhrases();
  const told = (headers) => explain(failureOf(403, (name) => headers[name] ?? null, 'you are banned\n'));

  assert.match(told({ 'jam-error': 'not_member', 'jam-phrase': '{"id":"banned","values":{}}' }), /^You are banned/);
  assert.equal(told({ 'jam-error': 'not_member' }), FAILURES.not_member);
  assert.equal(told({ 'jam-error': 'forbidden' }), 'You may not do this. Ask the host. Technisch: you are banned');
  assert.equal(explain(new TypeError('x is null')), 'Something went wrong. Try again. Technisch: x is null');
  assert.equal(explain(new Error('Schon übersetzt.')), 'Schon übersetzt.');
});
