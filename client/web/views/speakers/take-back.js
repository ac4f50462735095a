// The banner for an owner whose speaker somebody has taken over.

import { rpc } from '../../state/app.js';
import { control } from '../../state/commands.js';
import { dismissTakeover, takenSpeaker } from '../../state/takeover.js';
import { visit } from '../../state/visit.js';
import { speakerName } from '../../texts.js';
import { button, h, iconButton, live } from '../../ui/dom.js';
import { parts, t } from '../../ui/language.js';
import { attempt } from '../../ui/overlays.js';
import { notices } from '../room/status.js';

export function startTakeBack() {
  const key = () => [takenSpeaker()?.id, takenSpeaker()?.user];
  notices.append(live(undefined, key, banner, h('div', { id: 'taken', className: 'notice' })));
}

function banner() {
  const speaker = takenSpeaker();
  if (!speaker) return null;

  const { id, name, user } = speaker;
  const names = { name: h('bdi', '', user), speaker: h('bdi', '', speakerName(name)) };
  return [
    h('p', { role: 'alert' }, parts('{{name}} has taken over {{speaker}}', names)),
    button(t('Take back'), () => attempt(() => takeBack(id)), { id: 'take-back', className: 'primary' }),
    iconButton('close', t('Leave it to {{name}}', { name: user }), dismissTakeover),
  ];
}

/** @param {string} speaker */
async function takeBack(speaker) {
  await rpc('Speakers/Adjust', { speaker, stop: true });
  dismissTakeover();

  // The cluster pauses a room that nobody hears.
  const wasUnheard = !visit.isPlaying && visit.state?.stopped?.what === 'paused_nobody_listening';
  if (wasUnheard && visit.hasSound && visit.may('pause')) await control('play');
}
