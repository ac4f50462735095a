// Calls the named function of stage.js with the JSON on standard input, and prints its result as JSON.

import { json } from 'node:stream/consumers';

const stage = await import('./stage.js');

console.log(JSON.stringify(await stage[process.argv[2]](await json(process.stdin))));
