// Adds the browser APIs that Debian 12's Node.js 18 lacks. `npm test` loads this before each test file.

import { webcrypto } from 'node:crypto';

globalThis.crypto ??= webcrypto;

// Tests replace this clock with their own.
Object.defineProperty(performance, 'now', { value: performance.now, writable: true, configurable: true });
