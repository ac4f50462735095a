// Where the page begins: reads its address, and leads through the door into the room.
//
//   /                 the rooms of whoever has logged in
//   /j/CODE#SECRET    a room; the secret of an invite is in the fragment, which no server sees
//   /j/CODE/screen    the same for a wall

import { Nodes } from './net/nodes.js';
import { clockResolutionNs } from './net/probes.js';
import { Clock } from './sound/clock.js';
import { Player } from './sound/player.js';
import { explain } from './texts.js';
import { prepareDocument, show } from './views/dom.js';
import { comeIn, showEnd, showHome, showProblem } from './views/door.js';
import { visit } from './views/page.js';

const [, code, screen] = location.pathname.match(/^\/j\/([^/]+)(\/screen)?$/) ?? [];
const link = { code, secret: location.hash.match(/^#([0-9a-f]{32})$/)?.[1] ?? null, isScreen: !!screen };
const nodes = new Nodes();

prepareDocument();
document.documentElement.classList.toggle('screen', link.isScreen);
// Another link to this room differs in its fragment only, which loads nothing by itself.
addEventListener('hashchange', () => location.reload());
await nodes.renew().catch((failure) => showProblem(explain(failure)));

if (code) {
  const clock = new Clock(clockResolutionNs());
  const player = new Player(clock, nodes);
  const user = await comeIn(link, nodes, player);
  // The invite has done its work. A wall screen goes on showing it.
  if (!link.isScreen) history.replaceState(null, '', location.pathname);
  const failure = await visit({ ...link, user }, nodes, clock, player);
  show({ room: false });
  if (failure) showEnd(explain(failure));
  else location.reload();
} else {
  await showHome(nodes);
}
