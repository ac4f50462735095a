// Runs before the page. Makes Chromium look like a phone, and exposes what a phone's system acts on as `phone`.

window.phone = { userAgent: 'Android AppleWebKit/537.36 Chrome/140.0', actions: {}, commands: [], delayMs: 0 };
Object.defineProperty(navigator, 'userAgent', { get: () => phone.userAgent });

navigator.mediaSession.setActionHandler = (action, handler) => {
  phone.actions[action] = handler;
};

const { play } = HTMLMediaElement.prototype;
HTMLMediaElement.prototype.play = function () {
  phone.element = this;
  return play.call(this);
};

const { connect } = AudioNode.prototype;
AudioNode.prototype.connect = function (next) {
  if (next instanceof AudioDestinationNode) phone.gain = this.gain;
  return connect.call(this, next);
};

const { send } = WebSocket.prototype;
WebSocket.prototype.send = function (text) {
  const { command } = JSON.parse(text);
  if (command) phone.commands.push(command.kind);
  if (phone.delayMs > 0) setTimeout(() => send.call(this, text), phone.delayMs);
  else send.call(this, text);
};
