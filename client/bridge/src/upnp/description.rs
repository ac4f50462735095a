//! Parses a renderer's device description (UPnP Device Architecture, section 2).

use super::http::Location;
use super::xml::Element;
use crate::device::Kind;

pub(crate) struct Description {
    pub id: String,
    pub name: String,
    pub sonos: bool,
    pub transport: Service,
    pub rendering: Option<Service>,
    pub connections: Option<Service>,
}

pub(crate) struct Service {
    /// Its type and version.
    pub urn: String,
    pub control: Location,
    pub schema: Option<Location>,
}

impl Description {
    /// `None` unless it describes a renderer that is controlled at the address of `location`.
    pub fn parse(xml: &str, location: &Location) -> Option<Self> {
        let root = Element::parse(xml)?;
        let base = root.field("URLBase").and_then(|base| location.join(base));
        let base = base.as_ref().unwrap_or(location);

        // A Sonos, like many receivers, nests its renderer in another device.
        let device = root.find(&|element| {
            element.field("deviceType").is_some_and(|kind| kind.contains(":MediaRenderer:"))
        })?;

        let udn = device.field("UDN")?.trim_start_matches("uuid:");
        // This holds for IKEA's models too. Groups name their coordinator without the suffix.
        let sonos = udn.starts_with("RINCON_");
        let udn = if sonos { udn.strip_suffix("_MR").unwrap_or(udn) } else { udn };
        let room_name = if sonos { root.value("roomName") } else { None };
        let name = room_name.or(device.field("friendlyName"));

        let service = |name| Service::find(device.child("serviceList")?, name, base);
        Some(Self {
            id: Kind::Upnp.id(udn),
            name: name.unwrap_or_default().into(),
            sonos,
            transport: service("AVTransport")?,
            rendering: service("RenderingControl"),
            connections: service("ConnectionManager"),
        })
    }
}

impl Service {
    fn find(list: &Element, name: &str, base: &Location) -> Option<Self> {
        let prefix = format!("urn:schemas-upnp-org:service:{name}:");
        let version = |element: &Element| {
            element.field("serviceType")?.strip_prefix(&prefix)?.parse::<u8>().ok()
        };

        let service = list.find(&|element| version(element).is_some())?;
        Some(Self {
            urn: format!("{prefix}{}", version(service)?),
            control: base.join(service.field("controlURL")?)?,
            schema: service.field("SCPDURL").and_then(|url| base.join(url)),
        })
    }
}

/// The highest volume in RenderingControl's schema. It is not 100 on every device.
pub(crate) fn volume_max(schema: &str) -> Option<u16> {
    let root = Element::parse(schema)?;
    let volume = root.child("serviceStateTable")?.find(&|it| it.field("name") == Some("Volume"))?;
    volume.value("maximum")?.parse().ok().filter(|maximum| *maximum > 0)
}
