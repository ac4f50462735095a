// The page's uploads while some nodes have no space, or take long to check a song.

import assert from 'node:assert/strict';
import { File } from 'node:buffer';
import { mock, test } from 'node:test';
import { Nodes } from '../../net/nodes.js';
import { upload } from '../../net/upload.js';

const FULL = { status: 400, code: 'disk_full', responseText: 'no room' };
const DOWN = { status: 0, code: null, responseText: '' };
const TAKEN = { status: 200, code: null, responseText: '{"track":"1"}' };

// With equal ranks, the page tries the nodes in the order given.
mock.method(Math, 'random', () => 0.5);

/** Uploads to nodes that each give one of `responses`. Returns the track or the error's code, and which nodes were asked. */
async function uploadTo(responses) {
  const asked = [];
  globalThis.location = { origin: '0' };
  globalThis.XMLHttpRequest = class {
    upload = {};
    open = (_method, url) => asked.push(Number.parseInt(url, 10));
    setRequestHeader = () => null;
    getResponseHeader = (name) => (name === 'jam-error' ? this.code : null);
    send = () => Object.assign(this, responses[asked.at(-1)]).onloadend();
  };
  const nodes = new Nodes();
  nodes.learn(Object.keys(responses));
  const result = await upload(nodes, new File(['sound'], 'song.ogg'), () => null).catch((failure) => failure);
  return [result.track ?? result.code, asked];
}

test('an upload moves on to a node that has space', async () => {
  assert.deepEqual(await uploadTo([FULL, TAKEN, TAKEN]), ['1', [0, 1]]);
  assert.deepEqual(await uploadTo([FULL, DOWN, FULL, TAKEN]), ['1', [0, 1, 2, 3]]);
});

test('an upload gives up when no node has space', async () => {
  assert.deepEqual(await uploadTo([FULL]), ['disk_full', [0]]);
  assert.deepEqual(await uploadTo([FULL, FULL, FULL]), ['disk_full', [0, 1, 2]]);
  assert.deepEqual(await uploadTo([FULL, DOWN]), ['disk_full', [0, 1, 0]]);
});

test('an upload waits for as long as the node reports its check, and sends no byte twice', async () => {
  const percents = [0, 0, 0, 0, 0, 0, 0, 40, 95];
  const answers = [...percents.map((percent) => ({ held: 5, percent })), { track: '1' }];
  const sent = [];
  let path = '';
  globalThis.location = { origin: '0' };
  globalThis.XMLHttpRequest = class {
    upload = {};
    open = (_method, url) => (path = url.split('/').at(-1));
    setRequestHeader = () => null;
    send = (body) => {
      sent.push(`${path} ${body.size}`);
      Object.assign(this, { status: 200, responseText: JSON.stringify(answers.shift()) }).onloadend();
    };
  };
  const shown = [];
  const file = new File(['sound'], 'mix.mp3');
  const song = await upload(new Nodes(), file, (_, percent) => shown.push(percent), undefined, new Blob(['art']));
  assert.equal(song.track, '1');
  assert.deepEqual(shown, percents);
  assert.deepEqual(sent, ['0?cover&progress 8', ...percents.map(() => '5?progress 0')]);
});
