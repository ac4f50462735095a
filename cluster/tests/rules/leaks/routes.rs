//! The table of routes.

use std::fs;
use std::path::Path;

use jam_api::calls::Call;
use protox::Compiler;
use protox::prost_reflect::{DescriptorPool, MethodDescriptor};

use super::read_table;

/// `routes.txt` explains them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    Read,
    Library,
    Backup,
    Write,
    Nodes,
    Last,
}

pub struct Route {
    pub effect: Effect,
    pub protocol: Protocol,
}

pub enum Protocol {
    Grpc(MethodDescriptor),
    Subsonic { method: String },
    Http { pattern: String, verb: String, path: String, body: String },
}

impl Route {
    pub fn all() -> Vec<Self> {
        let services = services();
        let mut routes = Vec::new();
        for row in read_table("routes.txt") {
            let [effect, name, words @ ..] = &row[..] else { panic!("{row:?} names no route") };
            let effect = read_effect(effect);
            let protocols = match name.as_str() {
                "rest" => Vec::from_iter(words.iter().cloned().map(subsonic)),
                pattern if pattern.starts_with('/') => vec![http(pattern, words)],
                service => Vec::from_iter(words.iter().map(|it| grpc(&services, service, it))),
            };
            routes.extend(protocols.into_iter().map(|protocol| Self { effect, protocol }));
        }
        routes
    }

    /// As the node declares them. A gRPC method may have a second path, for JSON.
    pub fn paths(&self) -> Vec<String> {
        match &self.protocol {
            Protocol::Grpc(method) => {
                [Some(grpc_path(method)), json_path(method)].into_iter().flatten().collect()
            }
            Protocol::Subsonic { method } => vec![format!("/rest/{method}")],
            Protocol::Http { pattern, .. } => vec![pattern.clone()],
        }
    }
}

pub fn grpc_path(method: &MethodDescriptor) -> String {
    format!("/{}/{}", method.parent_service().full_name(), method.name())
}

pub fn json_path(method: &MethodDescriptor) -> Option<String> {
    let path = format!("/web/api/{}/{}", method.parent_service().name(), method.name());
    Call::of(&path).is_declared().then_some(path)
}

/// The Subsonic methods, which the node lists only in the code that dispatches them.
pub fn subsonic_paths() -> Vec<String> {
    let code = include_str!("../../../api/src/subsonic/route.rs");
    let arms = code.lines().filter_map(|line| Some(line.split_once(" => ")?.0));
    let tests = code.lines().filter_map(|line| line.trim().strip_prefix("if name == "));
    let names = arms.chain(tests).flat_map(|text| text.split('"').skip(1).step_by(2));
    names.map(|name| format!("/rest/{name}")).collect()
}

fn services() -> DescriptorPool {
    let wire = Path::new(env!("CARGO_MANIFEST_DIR")).join("../proto/wire");
    let files = fs::read_dir(&wire).expect("the folder").map(|file| file.expect("a file").path());
    let mut compiler = Compiler::new([&wire]).expect("a compiler");
    compiler.open_files(files).expect("valid files");
    compiler.descriptor_pool()
}

fn read_effect(word: &str) -> Effect {
    match word {
        "read" => Effect::Read,
        "library" => Effect::Library,
        "backup" => Effect::Backup,
        "write" => Effect::Write,
        "nodes" => Effect::Nodes,
        "last" => Effect::Last,
        other => panic!("{other} is no effect"),
    }
}

fn grpc(services: &DescriptorPool, service: &str, method: &str) -> Protocol {
    let mut named = services.services().filter(|it| it.name() == service);
    let found = named.find_map(|it| it.methods().find(|it| it.name() == method));
    Protocol::Grpc(found.unwrap_or_else(|| panic!("there is no method {service}/{method}")))
}

fn subsonic(method: String) -> Protocol {
    Protocol::Subsonic { method }
}

fn http(pattern: &str, words: &[String]) -> Protocol {
    let [verb, rest @ ..] = words else { panic!("{pattern} has no verb") };
    let path = rest.first().filter(|word| word.starts_with('/'));
    let body = rest.last().filter(|word| !word.starts_with('/'));
    Protocol::Http {
        pattern: pattern.to_owned(),
        verb: verb.clone(),
        path: path.map_or(pattern, String::as_str).to_owned(),
        body: body.cloned().unwrap_or_default(),
    }
}
