// The page's uploads while some nodes have no space.

import assert from 'node:assert/strict';
import { File } from 'node:buffer';
import { mock, test } from 'node:test';
import { Nodes } from '../../../client/web/net/nodes.js';
import { upload } from '../../../client/web/net/upload.js';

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
