//! Generates the table of calls and the JSON routes from the declarations in `proto/wire`.
//! `calls.proto` explains them.
#![allow(clippy::disallowed_methods, reason = "a build script has no `World`")]

use std::error::Error;
use std::fmt::Write;
use std::path::PathBuf;
use std::{env, fs};

use heck::{ToSnakeCase, ToUpperCamelCase};
use protox::Compiler;
use protox::prost_reflect::{DynamicMessage, MethodDescriptor, ReflectMessage, Value};

const WIRE: &str = "../../proto/wire";

type Outcome<T> = Result<T, Box<dyn Error>>;

/// The options of a call, with the defaults of its service.
struct Declaration {
    method: MethodDescriptor,
    options: DynamicMessage,
}

/// Writes `services.rs`, the table of all calls, and `routes.rs`, the functions that add the
/// services with JSON calls to a router.
fn main() -> Outcome<()> {
    println!("cargo:rerun-if-changed={WIRE}");

    let mut compiler = Compiler::new([WIRE])?;
    for entry in fs::read_dir(WIRE)? {
        compiler.open_file(entry?.path())?;
    }
    let mut services = Vec::from_iter(compiler.descriptor_pool().services());
    // A node finds a service in the table by binary search.
    services.sort_by(|one, other| one.full_name().cmp(other.full_name()));

    let mut table = String::new();
    let mut routes = String::new();
    for service in services {
        let calls = service.methods().map(Declaration::of).collect::<Outcome<Vec<_>>>()?;

        writeln!(table, "Service {{ name: {:?}, calls: &[", service.full_name())?;
        for call in &calls {
            writeln!(table, "{},", call.row())?;
        }
        writeln!(table, "] }},")?;

        if calls.iter().any(|call| call.flag("json")) {
            write_routes(&mut routes, service.name(), &calls)?;
        }
    }

    let out = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out.join("services.rs"), format!("&[{table}]"))?;
    fs::write(out.join("routes.rs"), format!("impl Routes {{ {routes} }}"))?;
    Ok(())
}

/// Writes a method of `Routes` that serves a service over gRPC, and its declared calls as JSON.
fn write_routes(out: &mut String, service: &str, calls: &[Declaration]) -> Outcome<()> {
    let name = service.to_snake_case();
    let module = format!("jam_proto::wire::v1::{name}_server");
    writeln!(
        out,
        "/// Serves `{service}` over gRPC and as JSON. The limit is that of a gRPC request.
        pub fn add_{name}<S: {module}::{service}>(&mut self, service: &Arc<S>, request_bytes_max: usize) {{
        let server = {module}::{service}Server::from_arc(service.clone());
        self.grpc.add_service(server.max_decoding_message_size(request_bytes_max));"
    )?;

    for call in calls.iter().filter(|call| call.flag("json")) {
        let path = call.json_path();
        let method = call.method.name().to_snake_case();
        writeln!(out, "self.add_json({path:?}, service, |it, request| it.r#{method}(request));")?;
    }
    Ok(writeln!(out, "}}")?)
}

impl Declaration {
    /// Reads and validates the declaration of a call. Its own options override its service's.
    fn of(method: MethodDescriptor) -> Outcome<Self> {
        let pool = method.parent_pool();
        let option = |options: DynamicMessage, name: &str| -> Outcome<DynamicMessage> {
            let extension = pool.get_extension_by_name(name).ok_or("calls.proto is missing")?;
            let value = options.get_extension(&extension);
            Ok(value.as_message().ok_or("the option is not a message")?.clone())
        };

        let own = option(method.options(), "jam.call")?;
        let mut options = option(method.parent_service().options(), "jam.calls")?;
        for (field, value) in own.fields() {
            options.set_field(&field, value.clone());
        }

        let declaration = Self { method, options };
        match declaration.problem(&own) {
            Some(problem) => {
                let name = declaration.method.full_name();
                Err(format!("the call {name} {problem}; see proto/wire/calls.proto").into())
            }
            None => Ok(declaration),
        }
    }

    /// Returns what is wrong with the declaration. `own` has the options that the call states
    /// itself.
    fn problem(&self, own: &DynamicMessage) -> Option<&'static str> {
        let rights = self.variant("rights");
        let logs_in = matches!(rights.as_str(), "Client" | "Monitor" | "Operator");
        let is_stream = self.method.is_client_streaming() || self.method.is_server_streaming();
        let is_for_nodes = self.method.parent_service().package_name().starts_with("jam.peer.");

        if !own.has_field_by_name("rights") {
            Some("needs `option (call) = { rights: ... }`")
        } else if logs_in && !own.has_field_by_name("quorum") {
            Some("needs `quorum: true` or `quorum: false` in its declaration")
        } else if is_for_nodes != rights.ends_with("Node") {
            Some("must be for nodes if its package is jam.peer, and only then")
        } else if self.flag("json") && (is_stream || is_for_nodes) {
            Some("cannot be served as JSON, because it is a stream or is for nodes")
        } else {
            None
        }
    }

    /// The call as a Rust expression of the type `GrpcCall`.
    fn row(&self) -> String {
        let path = format!("/{}/{}", self.method.parent_service().full_name(), self.method.name());
        let json_path = self.flag("json").then(|| self.json_path());
        format!(
            "GrpcCall {{ method: {:?}, json_path: {json_path:?}, call: Call {{ path: {path:?}, rights: Rights::{}, \
             needs_quorum: {}, is_on_any_port: {}, cost: {}, is_refused_when_drained: {}, \
             is_diagnostic: {}, is_served_below_floor: {} }} }}",
            self.method.name(),
            self.variant("rights"),
            self.flag("quorum"),
            self.flag("any_port"),
            self.value("cost").as_u32().unwrap_or_default().max(1),
            self.flag("refused_when_drained"),
            self.flag("diagnostic"),
            self.flag("diagnostic") || self.flag("below_floor"),
        )
    }

    fn json_path(&self) -> String {
        format!("/web/api/{}/{}", self.method.parent_service().name(), self.method.name())
    }

    fn value(&self, field: &str) -> Value {
        self.options.get_field_by_name(field).expect("a field of jam.Call").into_owned()
    }

    fn flag(&self, field: &str) -> bool {
        self.value(field) == Value::Bool(true)
    }

    /// The Rust name of an enum field's value.
    fn variant(&self, field: &str) -> String {
        let descriptor = self.options.descriptor().get_field_by_name(field);
        let kind = descriptor.map(|descriptor| descriptor.kind());
        let number = self.value(field).as_enum_number();
        let value = kind.zip(number).and_then(|(kind, number)| kind.as_enum()?.get_value(number));
        value.expect("an enum field of jam.Call").name().to_upper_camel_case()
    }
}
