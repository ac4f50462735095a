// Gives the nodes in the terminal's pictures the addresses of a household. They really run on
// random ports of loopback. Arguments: the SVG files of one session.

import { readFileSync, writeFileSync } from 'node:fs';

/** An SVG has a position for each character, so every name is as long as the address that it replaces. */
const NAMES = ['office.lan:7701', 'garage.lan:7701', 'laptop.lan:7701'];
const ADDRESS = /127\.0\.0\.1:\d{5}/g;

const files = process.argv.slice(2).map((path) => ({ path, svg: readFileSync(path, 'utf8') }));
const addresses = [...new Set(files.flatMap(({ svg }) => svg.match(ADDRESS) ?? []))];
if (addresses.length > NAMES.length) throw new Error(`more nodes than names: ${addresses}`);

for (const { path, svg } of files) {
  const renamed = svg.replace(ADDRESS, (address) => NAMES[addresses.indexOf(address)]);
  writeFileSync(path, renamed);
}
