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
  next.input = this;
  if (next instanceof AudioDestinationNode && this.gain) {
    // The sound passes the volume, and then the gate of hand-offs.
    const [volume, gate] = [this.input.gain, this.gain];
    phone.gain = {
      get value() {
        return volume.value * gate.value;
      },
    };
  }
  return connect.call(this, next);
};

const { send } = WebSocket.prototype;
WebSocket.prototype.send = function (text) {
  const { command } = JSON.parse(text);
  if (command) phone.commands.push(command.kind);
  if (phone.delayMs > 0) setTimeout(() => send.call(this, text), phone.delayMs);
  else send.call(this, text);
};
