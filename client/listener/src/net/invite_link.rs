//! Links that carry an invite: `https://HOST/j/CODE#SECRET`, `…/register#SECRET` and
//! `…/reset#SECRET`.
//!
//! The secret is in the fragment, which no browser sends, so no proxy logs it.

use std::fmt;
use std::str::FromStr;

use jam_proto::ids::RoomCode;
use jam_proto::people::Purpose;
use jam_proto::people::secrets::InviteSecret;

/// An invite as people pass it on: a link, or the secret alone.
#[derive(Clone, PartialEq, Eq)]
pub struct InviteLink {
    /// `SCHEME://HOST:PORT`, as `--servers` takes it.
    pub server: Option<String>,
    /// The room that it leads to.
    pub room: Option<RoomCode>,
    /// The secret that admits its holder.
    pub secret: InviteSecret,
}

/// The error for a text that is not an invite. The message omits the text, since it may hold most
/// of a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "this invite is incomplete; a link starts with https:// or http://, and ends with # and 32 hex digits: copy all of it, and put it in quotes"
)]
pub struct NoInvite;

/// The link to an invite at the cluster whose URL is `base`.
pub fn write(base: &str, purpose: &Purpose, secret: InviteSecret) -> String {
    let path = match purpose {
        Purpose::Room(room, _) => &format!("j/{room}"),
        Purpose::Reset(_) => "reset",
        Purpose::Account | Purpose::Operator | Purpose::Claim => "register",
    };
    format!("{base}/{path}#{}", secret.reveal())
}

/// Whether a word is meant as a link, and not as a room.
pub fn is_link(word: &str) -> bool {
    let word = unwrapped(word).to_ascii_lowercase();
    let has_secret = word
        .rsplit_once('#')
        .is_some_and(|(url, secret)| url.contains("/j/") || InviteSecret::parse(secret).is_some());
    word.starts_with("http://") || word.starts_with("https://") || has_secret
}

/// A link without the spaces, quotes and punctuation that mail and chat put around it.
fn unwrapped(text: &str) -> &str {
    text.trim_matches(|c: char| {
        c.is_whitespace() || "<>()\"'“”‘’`.,;!?\u{200b}\u{feff}".contains(c)
    })
}

impl FromStr for InviteLink {
    type Err = NoInvite;

    fn from_str(text: &str) -> Result<Self, NoInvite> {
        let text = unwrapped(text);
        let (url, secret) = text.rsplit_once('#').unwrap_or(("", text));
        let secret = InviteSecret::parse(secret).ok_or(NoInvite)?;
        if url.is_empty() {
            return Ok(Self { server: None, room: None, secret });
        }

        let url: tonic::transport::Uri = url.parse().map_err(|_| NoInvite)?;
        let (scheme, usual_port) = match url.scheme_str() {
            Some("https") => ("https", 443),
            Some("http") => ("http", 80),
            _ => return Err(NoInvite),
        };
        let address =
            format!("{}:{}", url.host().ok_or(NoInvite)?, url.port_u16().unwrap_or(usual_port));
        let address = jam_link::Address::parse(&address).map_err(|_| NoInvite)?;

        let room = url
            .path()
            .trim_end_matches('/')
            .rsplit_once("/j/")
            .map(|(_, code)| RoomCode::parse(code));
        let room = room.transpose().map_err(|_| NoInvite)?;
        Ok(Self { server: Some(format!("{scheme}://{address}")), room, secret })
    }
}

impl fmt::Debug for InviteLink {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "an invite at {:?}", self.server)
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::people::Role;

    use super::*;

    #[test]
    fn a_link_is_read_as_it_was_written() {
        let room = RoomCode::from_random(7);
        let secret = InviteSecret([0xab; 16]);
        for (base, server) in [
            ("https://jam.example.net", "https://jam.example.net:443"),
            ("http://[::1]:7701", "http://[::1]:7701"),
        ] {
            let link = write(base, &Purpose::Room(room.clone(), Role::Dj), secret);
            let read = InviteLink { server: Some(server.into()), room: Some(room.clone()), secret };
            for pasted in [
                format!(" <{link}>"),
                format!("{link}."),
                link.replace("http", "Http"),
                link.replace('#', "/#"),
            ] {
                assert!(is_link(&pasted), "{pasted}");
                assert_eq!(pasted.parse(), Ok(read.clone()), "{pasted}");
            }

            // The scheme is not guessed: the secret could go out unencrypted.
            let (_, bare) = link.split_once("://").expect("it has a scheme");
            assert!(is_link(bare) && bare.parse::<InviteLink>().is_err());
            assert_eq!(link.parse(), Ok(read));
            assert!((0..link.len()).all(|end| link[..end].parse::<InviteLink>().is_err()));
        }

        let alone = format!("{}\n", secret.reveal());
        assert_eq!(alone.parse(), Ok(InviteLink { server: None, room: None, secret }));
    }
}
