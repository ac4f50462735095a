//! A blocking connection to a sound server.
//!
//! The `pulseaudio` crate encodes and decodes the messages. Its own client is not used, because it
//! discards the notices of underruns, moves and killed streams, and never closes its socket.

use std::io::{self, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;
use std::{env, fs};

use pulseaudio::protocol::{
    self, AuthParams, AuthReply, Command, CommandReply, Descriptor, DescriptorFlags, Prop, Props,
    ProtocolError, SetClientNameReply, TagStructReader,
};

/// How long the server may take for each step of opening a stream. PipeWire answers once the sink
/// has woken up.
const SETUP_TIMEOUT: Duration = Duration::from_secs(5);
/// Far more than the description of a sink, which is the longest message that is expected.
const MESSAGE_BYTES_MAX: u32 = 1 << 20;
/// PulseAudio refuses any other length. PipeWire ignores the contents.
const COOKIE_BYTES: usize = 256;
/// At most one command awaits its reply, so they all have the same sequence number.
const SEQUENCE: u32 = 0;

pub(super) struct Connection {
    socket: BufReader<UnixStream>,
    version: u16,
    outgoing: Vec<u8>,
    /// The last message, without the part that has been decoded.
    incoming: Vec<u8>,
}

impl Connection {
    /// Connects to the sound server's socket, authenticates, agrees on a protocol version, and
    /// names this client.
    pub fn open(path: &Path) -> Result<Self, ProtocolError> {
        let socket = UnixStream::connect(path)?;
        socket.set_read_timeout(Some(SETUP_TIMEOUT))?;
        let mut connection = Self {
            socket: BufReader::new(socket),
            version: protocol::MAX_VERSION,
            outgoing: Vec::new(),
            incoming: Vec::new(),
        };

        let auth =
            AuthParams { version: protocol::MAX_VERSION, cookie: cookie(), ..Default::default() };
        let reply: AuthReply = connection.call(&Command::Auth(auth))?;
        connection.version = reply.version.min(protocol::MAX_VERSION);

        let mut props = Props::new();
        props.set(Prop::ApplicationName, c"Jam");
        connection.call::<SetClientNameReply>(&Command::SetClientName(props))?;
        Ok(connection)
    }

    /// Another handle of the socket, with which another thread can close it.
    pub fn socket(&self) -> io::Result<UnixStream> {
        self.socket.get_ref().try_clone()
    }

    /// From now on, [`Self::receive`] waits until the socket is closed.
    pub fn end_setup(&self) -> io::Result<()> {
        self.socket.get_ref().set_read_timeout(None)
    }

    /// Sends a command, and waits for its reply.
    pub fn call<R: CommandReply>(&mut self, command: &Command) -> Result<R, ProtocolError> {
        self.send(command)?;
        while !matches!(self.receive()?, Command::Reply) {}
        self.reply()
    }

    pub fn send(&mut self, command: &Command) -> Result<(), ProtocolError> {
        self.outgoing.clear();
        protocol::encode_command_message(&mut self.outgoing, SEQUENCE, command, self.version)?;
        Ok(self.socket.get_mut().write_all(&self.outgoing)?)
    }

    /// Appends samples to a stream.
    pub fn send_samples(&mut self, channel: u32, samples: &[f32]) -> Result<(), ProtocolError> {
        let length = size_of_val(samples) as u32;
        let descriptor = Descriptor { length, channel, offset: 0, flags: DescriptorFlags::empty() };
        self.outgoing.clear();
        protocol::write_descriptor(&mut self.outgoing, &descriptor)?;
        self.outgoing.extend(samples.iter().flat_map(|sample| sample.to_le_bytes()));
        Ok(self.socket.get_mut().write_all(&self.outgoing)?)
    }

    /// The next message that the library knows. A refusal by the server is an error.
    pub fn receive(&mut self) -> Result<Command, ProtocolError> {
        loop {
            let length = protocol::read_descriptor(&mut self.socket)?.length;
            if length > MESSAGE_BYTES_MAX {
                return Err(ProtocolError::Invalid(format!("a message of {length} bytes")));
            }
            self.incoming.resize(length as usize, 0);
            self.socket.read_exact(&mut self.incoming)?;

            let mut rest = self.incoming.as_slice();
            let decoded = Command::read_tag_prefixed(&mut rest, self.version);
            let decoded_bytes = self.incoming.len() - rest.len();
            self.incoming.drain(..decoded_bytes);

            match decoded {
                Ok((_, Command::Error(error))) => return Err(ProtocolError::ServerError(error)),
                Ok((_, command)) => return Ok(command),
                Err(error) => tracing::debug!(%error, "skipping a message of the sound server"),
            }
        }
    }

    /// The contents of the [`Command::Reply`] that was just received.
    pub fn reply<R: CommandReply>(&self) -> Result<R, ProtocolError> {
        let mut contents = self.incoming.as_slice();
        TagStructReader::new(&mut contents, self.version).read()
    }
}

/// Reads the authentication cookie, or returns zeros if there is none. The library does not look in
/// XDG_CONFIG_HOME, where the server puts the cookie if that is set.
fn cookie() -> Vec<u8> {
    let in_config = if env::var_os("PULSE_COOKIE").is_none() {
        env::var_os("XDG_CONFIG_HOME").map(|folder| Path::new(&folder).join("pulse/cookie"))
    } else {
        None
    };

    let mut paths = in_config.into_iter().chain(pulseaudio::cookie_path_from_env());
    let mut cookie = paths.find_map(|path| fs::read(path).ok()).unwrap_or_default();
    cookie.resize(COOKIE_BYTES, 0);
    cookie
}
