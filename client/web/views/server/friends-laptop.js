// A friend's laptop takes part with an ordinary account, so it gets only what its user may see.

import { randomHex } from '../../net/random.js';
import { nodes } from '../../state/app.js';
import { isLoopback, publicLink } from '../../state/links.js';
import { quote } from '../../state/server.js';
import { h } from '../../ui/dom.js';
import { plural, t } from '../../ui/language.js';
import { copyBox } from '../../ui/share.js';
import { caution, snippet } from './parts.js';

const LINK_DAYS = 7;
const DAY_SECS = 86_400;

/** Creates the link to a new account, and says how its user plays along and shares songs. */
export async function friendsLaptopSteps() {
  const secret = randomHex(16);
  const lifetime = LINK_DAYS * DAY_SECS;
  await nodes.post('/web/account', { action: 'invite', purpose: 'account', secret, lifetime_secs: lifetime });
  const link = await publicLink(`/register#${secret}`);

  const commands = [`jam register --invite ${quote(link)}`, 'jam library add ~/Music', "jam join 'LINK'"];
  return [
    h('p', '', t('Your friend opens this link and then the guest link, and drops songs on the library to share them.')),
    copyBox(link),
    h('p', 'quiet', plural(LINK_DAYS, 'It works once, within {{count}} day.', 'It works once, within {{count}} days.')),
    snippet(t('Or in a terminal, with the guest link in the last line:'), commands.join('\n')),
    isLoopback(link) && caution(t('This link works only on this computer, because the server has no network address.')),
  ];
}
