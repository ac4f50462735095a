// A page that plays one side of a stereo pair, or mono.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { pick } from '../../sound/channel.js';

test('a page plays the chosen channel, and stereo if it does not know the choice', () => {
  const stereo = [Float32Array.of(1, 0), Float32Array.of(0.5, -1)];
  const heard = (channel) => pick(stereo, channel).map((samples) => samples.join());
  assert.deepEqual(['left', 'right', 'mono'].map(heard), [['1,0'], ['0.5,-1'], ['0.75,-0.5']]);
  for (const channel of ['stereo', 'rear']) assert.deepEqual(heard(channel), ['1,0', '0.5,-1']);
});
