// Makes Chromium treat sound as an iPhone does, following WebKit 2.50's PlatformMediaSessionManager.cpp and AudioContext.cpp.
// An interruption can also follow Safari 27, which calls the page's handlers (WebKit's pull request 56677).

/** Runs before the page, and exposes what the user and the system can do as `ios`. */
export function iphone() {
  const userAgent = 'Mozilla/5.0 (iPhone; CPU iPhone OS 18_7 like Mac OS X) AppleWebKit/605.1.15 Version/26.1';
  Object.defineProperties(navigator, { userAgent: { value: userAgent }, maxTouchPoints: { value: 5 } });
  navigator.audioSession = { type: 'auto' };
  const handlers = {};
  navigator.mediaSession.setActionHandler = (action, handler) => Object.assign(handlers, { [action]: handler });

  // A session that is started moves to the front, even if it plays already. One that pauses moves behind those that play.
  let sessions = [];
  const plays = (session) => (session instanceof AudioContext ? session.state === 'running' : !session.paused);
  const without = (session) => sessions.filter((other) => other !== session);
  const start = (session) => {
    sessions = [session, ...without(session)];
  };
  const stop = (session) => {
    sessions = [...without(session).filter(plays), session, ...without(session).filter((other) => !plays(other))];
  };

  /** The elements that the system will resume, and whether it will send `play`. Null outside an interruption. */
  let interruption = null;
  let hasPlayed = false;
  let playbackState = 'none';
  Object.defineProperty(navigator.mediaSession, 'playbackState', {
    get: () => playbackState,
    set(state) {
      playbackState = state;
      hasPlayed ||= state === 'playing';
      if (interruption && state !== 'playing' && !interruption.ignoresState) interruption.sendsPlay = false;
    },
  });

  const media = HTMLMediaElement.prototype;
  const { play, pause } = media;
  media.play = function () {
    start(this);
    return play.call(this);
  };
  media.pause = function () {
    interruption?.elements.delete(this);
    pause.call(this);
    stop(this);
  };

  const Context = AudioContext;
  window.AudioContext = class extends Context {
    wasSuspendedByScript = false;
    constructor(options) {
      super(options);
      ios.context = this;
      start(this);
    }
    resume() {
      this.wasSuspendedByScript = false;
      start(this);
      return super.resume();
    }
    suspend() {
      this.wasSuspendedByScript = true;
      stop(this);
      return super.suspend();
    }
  };
  const isEligible = (session) =>
    !(session instanceof Context) ||
    (session.state !== 'closed' && !session.wasSuspendedByScript && navigator.audioSession.type === 'playback');

  /** The system resumes an element without a promise, so a pause that comes before the sound starts is no error of the page. */
  const ignoreAbort = (error) => {
    if (error.name !== 'AbortError') throw error;
  };

  window.ios = {
    /** A button on the lock screen. A context that gets the command does not tell the page. */
    press(action) {
      const target = sessions.find(isEligible);
      if (!(target instanceof Context)) handlers[action]({ action });
      else if (action === 'pause') Context.prototype.suspend.call(target);
      else if (target.state !== 'running') target.resume();
    },
    hasButtons: () => !!handlers.pause,
    /** The system pauses every session, and resumes none. */
    unplugHeadphones() {
      for (const session of sessions.filter(plays)) {
        if (session instanceof Context) Context.prototype.suspend.call(session);
        else session.pause();
      }
    },
    /**
     * A call begins. `action` says whether the page's handler is called `before` or `after` the elements are paused, or
     * `never`. With `ignoresState`, `play` follows even if the page has set `playbackState` to `paused` meanwhile.
     */
    interrupt({ action, ignoresState = false }) {
      const sendsPause = action !== 'never' && hasPlayed;
      const sendsPlay = sendsPause && playbackState === 'playing';
      const playing = sessions.filter(plays);
      const elements = new Set(playing.filter((session) => !(session instanceof Context)));
      interruption = { elements, sendsPlay, ignoresState };

      if (sendsPause && action === 'before') handlers.pause({ action: 'pause' });
      for (const session of playing) {
        if (session instanceof Context) Context.prototype.suspend.call(session);
        else pause.call(session);
      }
      if (sendsPause && action === 'after') handlers.pause({ action: 'pause' });
    },
    /** After a call the system resumes the page. After another app's music it does not. */
    endInterruption({ mayResume }) {
      const { elements, sendsPlay } = interruption;
      interruption = null;
      if (!mayResume) return;
      for (const element of elements) element.play().catch(ignoreAbort);
      if (sendsPlay) handlers.play({ action: 'play' });
    },
    isElementPlaying: () => sessions.some((session) => !(session instanceof Context) && plays(session)),
    /** The system stops only the context. */
    suspendContext: () => Context.prototype.suspend.call(ios.context),
    /** The playing element still reports that it plays, but stands still until it has been loaded this many times. */
    freezeElement(loads) {
      const element = sessions.find((session) => !(session instanceof Context) && plays(session));
      const { currentTime } = element;
      const { set } = Object.getOwnPropertyDescriptor(media, 'currentTime');
      Object.defineProperty(element, 'currentTime', { get: () => currentTime, set, configurable: true });
      let left = loads;
      element.addEventListener('loadstart', () => {
        left -= 1;
        if (left === 0) delete element.currentTime;
      });
      return currentTime;
    },
  };
}
