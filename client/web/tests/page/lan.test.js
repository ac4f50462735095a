// Which links need the host's Wi-Fi.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isOnLan } from '../../net/lan.js';

test('only addresses of a home network need its Wi-Fi', () => {
  const home = ['192.168.1.5', '10.0.0.2', '172.31.0.9', '169.254.3.4', '[fd12::1]', 'jam-3f9c.local', 'laptop'];
  const internet = ['172.32.0.9', '100.1.2.3', '[2001:db8::1]', '[fd::1]', 'jam.example.org', '10.example.org'];
  assert.deepEqual(
    [...home, ...internet].filter((host) => isOnLan(`http://${host}:7700/j/ABCD#secret`)),
    home,
  );
});
