//! The SOAP actions that a renderer is sent.

use std::io;
use std::net::IpAddr;

use hyper::StatusCode;
use quick_xml::escape::escape;

use super::description::{self, Description, Service};
use super::http::Location;
use super::policy::Transport;
use super::xml::Element;
use crate::config::Format;
use crate::device::Problem;
use crate::stream::DLNA_FEATURES;

const INSTANCE: (&str, &str) = ("InstanceID", "0");
const MASTER: (&str, &str) = ("Channel", "Master");

/// Why an action failed. It never quotes the renderer, which might repeat its secret URL.
#[derive(Debug, thiserror::Error)]
pub(super) enum Failure {
    #[error("no usable answer: {0}")]
    Unreachable(#[from] io::Error),
    #[error("{}", Problem::Forbidden)]
    Forbidden,
    #[error("it refused {0} with error {1}")]
    Refused(&'static str, u16),
    #[error("its answer to {0} is invalid")]
    Invalid(&'static str),
}

impl From<Failure> for Problem {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Forbidden => Self::Forbidden,
            other => Self::Other(other.to_string()),
        }
    }
}

pub(super) struct Control {
    pub description: Description,
    pub own_ip: IpAddr,
    volume_max: u32,
}

impl Control {
    pub async fn connect(location: &Location) -> Result<Self, Failure> {
        let response = location.get().await?;
        let description =
            Description::parse(&response.body, location).ok_or(Failure::Invalid("GET"))?;

        let mut volume_max = 100;
        if let Some(Service { schema: Some(schema), .. }) = &description.rendering
            && let Ok(schema) = schema.get().await
        {
            volume_max = description::volume_max(&schema.body).map_or(volume_max, u32::from);
        }
        Ok(Self { description, own_ip: response.own_ip, volume_max })
    }

    /// The renderer's transport state and its current URL.
    pub async fn observe(&self) -> Result<(Transport, String), Failure> {
        let transport = self.transport().await?;
        let media = call(&self.description.transport, "GetMediaInfo", &[INSTANCE]).await?;
        match media.value("CurrentURI").unwrap_or_default() {
            // If its stream ended between the two calls, it would seem to play another source.
            "" if transport != Transport::Stopped => Ok((self.transport().await?, String::new())),
            url => Ok((transport, url.into())),
        }
    }

    async fn transport(&self) -> Result<Transport, Failure> {
        let info = call(&self.description.transport, "GetTransportInfo", &[INSTANCE]).await?;
        let failed = info.value("CurrentTransportStatus") == Some("ERROR_OCCURRED");
        Ok(match info.value("CurrentTransportState") {
            Some("STOPPED" | "NO_MEDIA_PRESENT") if failed => Transport::Failed,
            Some("STOPPED" | "NO_MEDIA_PRESENT") => Transport::Stopped,
            Some("PAUSED_PLAYBACK") => Transport::Paused,
            Some("PLAYING") => Transport::Playing,
            Some(_) => Transport::Busy,
            None => return Err(Failure::Invalid("GetTransportInfo")),
        })
    }

    /// The formats to try, each with the renderer's name for it. Those that it lists come first.
    pub async fn formats(&self) -> Vec<(Format, &'static str)> {
        let mut listed = String::new();
        if let Some(service) = &self.description.connections
            && let Ok(info) = call(service, "GetProtocolInfo", &[]).await
        {
            listed = info.value("Sink").unwrap_or_default().to_lowercase();
        }

        let name = |format: Format| format.media_types().iter().find(|it| listed.contains(**it));
        let mut formats = [Format::Flac, Format::Wav, Format::Mp3, Format::Opus];
        // Older Sonos models fail on endless lossless streams.
        let preferred = |format| self.description.sonos && format == Format::Mp3;
        formats.sort_by_key(|format| (!preferred(*format), name(*format).is_none()));
        formats.map(|format| (format, *name(format).unwrap_or(&format.media_types()[0]))).into()
    }

    /// Gives the renderer a URL to play next.
    pub async fn load(&self, url: &str, media_type: &str, title: &str) -> Result<(), Failure> {
        let metadata = format!(
            "<DIDL-Lite xmlns=\"urn:schemas-upnp-org:metadata-1-0/DIDL-Lite/\" \
             xmlns:dc=\"http://purl.org/dc/elements/1.1/\" \
             xmlns:upnp=\"urn:schemas-upnp-org:metadata-1-0/upnp/\">\
             <item id=\"1\" parentID=\"0\" restricted=\"1\"><dc:title>{}</dc:title>\
             <upnp:class>object.item.audioItem.audioBroadcast</upnp:class>\
             <res protocolInfo=\"http-get:*:{media_type}:{DLNA_FEATURES}\">{}</res></item></DIDL-Lite>",
            escape(title),
            escape(url),
        );

        let arguments = [INSTANCE, ("CurrentURI", url), ("CurrentURIMetaData", &metadata)];
        call(&self.description.transport, "SetAVTransportURI", &arguments).await.map(drop)
    }

    pub async fn play(&self) -> Result<(), Failure> {
        call(&self.description.transport, "Play", &[INSTANCE, ("Speed", "1")]).await.map(drop)
    }

    pub async fn stop(&self) -> Result<(), Failure> {
        match call(&self.description.transport, "Stop", &[INSTANCE]).await {
            // Some refuse when they have already stopped.
            Ok(_) | Err(Failure::Refused(..)) => Ok(()),
            Err(failure) => Err(failure),
        }
    }

    /// The volume in percent, if the renderer reports it.
    pub async fn volume(&self) -> Option<u8> {
        let service = self.description.rendering.as_ref()?;
        let answer = call(service, "GetVolume", &[INSTANCE, MASTER]).await.ok()?;
        let steps = answer.value("CurrentVolume")?.parse::<u32>().ok()?.min(self.volume_max);
        Some(((steps * 100 + self.volume_max / 2) / self.volume_max) as u8)
    }

    pub async fn set_volume(&self, percent: u8) -> Result<(), Failure> {
        let Some(service) = &self.description.rendering else { return Ok(()) };
        let steps = ((u32::from(percent) * self.volume_max + 50) / 100).to_string();
        call(service, "SetVolume", &[INSTANCE, MASTER, ("DesiredVolume", &steps)]).await.map(drop)
    }
}

/// Calls a SOAP action. A refusal carries the UPnP error code, or else the HTTP status.
async fn call(
    service: &Service,
    action: &'static str,
    arguments: &[(&str, &str)],
) -> Result<Element, Failure> {
    let urn = &service.urn;
    let arguments: String = arguments
        .iter()
        .map(|(name, value)| format!("<{name}>{}</{name}>", escape(*value)))
        .collect();
    let envelope = format!(
        "<?xml version=\"1.0\" encoding=\"utf-8\"?>\
         <s:Envelope xmlns:s=\"http://schemas.xmlsoap.org/soap/envelope/\" \
         s:encodingStyle=\"http://schemas.xmlsoap.org/soap/encoding/\"><s:Body>\
         <u:{action} xmlns:u=\"{urn}\">{arguments}</u:{action}></s:Body></s:Envelope>"
    );

    let response = service.control.post(&format!("{urn}#{action}"), envelope).await?;
    let answer = Element::parse(&response.body);
    match response.status {
        StatusCode::OK => answer.ok_or(Failure::Invalid(action)),
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => Err(Failure::Forbidden),
        status => {
            let code = answer.and_then(|fault| fault.value("errorCode")?.parse().ok());
            Err(Failure::Refused(action, code.unwrap_or(status.as_u16())))
        }
    }
}
