// Ending the evening, and taking that back. Both reject with a failure.

import { rpc } from '../../state/app.js';
import { connectedRoom } from '../../state/commands.js';
import { visit } from '../../state/visit.js';
import { confirm, toast } from '../../ui/overlays.js';

export async function callLastSong() {
  const { code } = connectedRoom();
  const about = `Requests close${visit.current ? ', the music stops after the current song,' : ''} and everybody gets a recap. You can undo this.`;
  if (await confirm('End the evening?', about, visit.current ? 'Make it the last song' : 'End the evening'))
    await rpc('Party/LastSong', { room: code });
}

export async function openRequests() {
  await rpc('Party/LastSong', { room: connectedRoom().code, cancel: true });
  toast('Requests are open');
}
