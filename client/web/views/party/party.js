// What a party adds to the shell: the button to react, and a banner for one's own song, the last song and the recap.

import { keep, recall } from '../../kept.js';
import { currentPath } from '../../state/address.js';
import { changed, changes, events, isGuest, rpc } from '../../state/app.js';
import { visit } from '../../state/visit.js';
import { button, h, iconButton, lines, link, live } from '../../ui/dom.js';
import { icon } from '../../ui/icons.js';
import { attempt } from '../../ui/overlays.js';
import { slots } from '../player/player.js';
import { startMissedTimes } from '../schedules/links.js';
import { openRequests } from './last-song.js';
import { reactButton } from './reactions.js';

const BUZZ_MS = [120, 80, 120];

/** The recap of the jam that this browser was in last, unless that jam goes on. It may be closed by now. @type {{code: string, name: string, id: string} | null} */
let offered = null;

const isAtParty = () => visit.isJam && !visit.isWall;

export function startParty() {
  startMissedTimes();
  live(
    undefined,
    () => [isAtParty(), !visit.playing.entry],
    () => isAtParty() && visit.playing.entry && reactButton(),
    slots.react,
  );
  const key = () => [ownNext(), ending(), visit.isDj, visit.code, offered, isOffered()];
  // Below the view, so that it moves nothing under a finger.
  document.getElementById('view')?.after(live(undefined, key, banner, h('div', { id: 'party', role: 'status' })));
  const [isNewRecap, isNewNext] = [changes(), changes()];
  // Unlike `draw`, this also fires in a pocket.
  events.addEventListener('tick', () => {
    if (isAtParty() && recall('party') !== visit.code) keep('party', visit.code);
    if (isNewRecap([visit.code, visit.state?.recap_unix, visit.state?.requests_closed, !visit.state])) findRecap();
    if (isNewNext([ownNext()?.entry]) && ownNext() && navigator.userActivation?.hasBeenActive)
      navigator.vibrate?.(BUZZ_MS);
  });
}

function ownNext() {
  const {
    state,
    entries: [, next],
  } = visit;
  if (!isAtParty() || !next || visit.live || state?.repeat === 'one' || state?.list?.entries.includes(next.entry))
    return null;
  return visit.room?.isYou(next.added_by) ? next : null;
}

const ending = () => (!visit.isWall && visit.state?.requests_closed ? (visit.current ? 'last' : 'over') : '');
const isOffered = () => !!offered && !currentPath().startsWith('/recap/') && recall('recap-seen') !== offered.id;

let searches = 0;

async function findRecap() {
  const [code, own] = [recall('party') ?? '', ++searches];
  const mayExist = code && (code !== visit.code || visit.state?.requests_closed);
  const reply = mayExist ? await rpc('Party/Recap', { room: code }).catch(forgetIfRefused) : null;
  if (own !== searches) return;
  const recap = !reply?.is_running && reply?.recap;
  offered = recap ? { code, name: recap.name, id: `${code} ${recap.called_unix}` } : null;
  changed();
}

/** After any other failure, the next load asks again. @param {import('../../api.js').Failure} failure */
function forgetIfRefused({ code }) {
  if (['room_closed', 'room_unknown', 'not_member'].includes(code)) keep('party', '');
  return null;
}

function banner() {
  const [next, phase] = [ownNext(), ending()];
  if (next) return [icon('song'), lines('Your song is next', next.title)];
  const recap =
    offered &&
    isOffered() &&
    Object.assign(link(`/recap/${offered.code}`, 'button primary', 'Recap'), { id: 'open-recap' });
  if (phase) {
    return [
      icon('moon'),
      lines(phase === 'last' ? 'Last song' : 'That was it', 'Requests are closed'),
      visit.isDj &&
        button(phase === 'last' ? 'Cancel' : 'Reopen', () => attempt(openRequests), { id: 'open-requests' }),
      phase === 'over' && offered?.code === visit.code && recap,
    ];
  }
  if (!offered || !recap) return null;
  const { id, name } = offered;
  const dismiss = () => [keep('recap-seen', id), changed()];
  // A guest without a room has no other way to it.
  const mayDismiss = !isGuest() || !!visit.code;
  return [
    icon('moon'),
    lines('The evening’s songs', name),
    recap,
    mayDismiss && iconButton('close', 'Dismiss the recap', dismiss),
  ];
}
