//! `jam cluster certs`: the CA of a private cluster, and the certificates of its nodes, as files in
//! a folder.

pub mod args;

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use jam_certs::{Authority, Contents, Issued, NotMade, PemPair, certificates};
use jam_listener::error::Failure;
use jam_listener::print::dates::day;
use jam_listener::print::output::Output;
use jam_proto::limits::NODE_ID_MAX;
use jam_world::system;
use serde_json::json;

use self::args::CertsArgs;

/// Everybody may read a certificate.
const CERTIFICATE_MODE: u32 = 0o644;
/// Only its owner may read a key.
const KEY_MODE: u32 = 0o600;

/// Issues a certificate and a key for each requested node, and writes them to the output folder.
pub(super) fn run(args: &CertsArgs, output: Output) -> Result<(), Failure> {
    let now = SystemTime::now();
    // The requested nodes are validated before anything is written.
    let nodes = wanted(args)?;

    fs::create_dir_all(&args.out).map_err(|error| failed("make", &args.out, error))?;
    let authority = authority(args, now, output)?;
    for (node, hosts) in &nodes {
        let files = Files::of_node(&args.out, *node);
        let issued = authority.issue(*node, hosts, args.lifetime, now).map_err(not_made)?;
        files.write(&issued.pair, if args.renew { Existing::Replaced } else { Existing::Kept })?;
        show_issued(&issued, hosts, &files, output);
    }

    output.remark(&format!(
        "Give each node its two files and ca.pem. Keep ca-key.pem secret: anyone who has it can add nodes. \
         Renew in time with: jam cluster certs --out {} --renew",
        args.out.display()
    ));
    Ok(())
}

/// The nodes that get a certificate, and their hosts.
fn wanted(args: &CertsArgs) -> Result<BTreeMap<u64, Vec<String>>, Failure> {
    let known = known(&args.out)?;
    let usage = |message: String| Err(Failure::Usage(message));
    match &args.nodes {
        None if !args.renew => usage(
            "say which nodes get a certificate: --nodes 1=HOST,2=HOST,…; or renew those that have one: --renew"
                .to_owned(),
        ),
        None if known.is_empty() => {
            usage(format!("no node has a certificate in {}; name some with --nodes", args.out.display()))
        }
        None => Ok(known),
        Some(nodes) => match nodes.0.keys().find(|node| known.contains_key(node)) {
            Some(node) if !args.renew => usage(format!(
                "node {node} has a certificate in {}; add --renew to replace it",
                args.out.display()
            )),
            _ => Ok(nodes.0.clone()),
        },
    }
}

/// The nodes that have a certificate in the folder, and the hosts that each certificate names.
fn known(folder: &Path) -> Result<BTreeMap<u64, Vec<String>>, Failure> {
    let mut known = BTreeMap::new();
    for node in 1..=NODE_ID_MAX {
        let file = Files::of_node(folder, node).certificate;
        let text = match fs::read(&file) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(failed("read", &file, error)),
        };

        let contents = certificates(&text).ok().and_then(|found| Contents::parse(&found[0]));
        let damaged =
            || io::Error::new(io::ErrorKind::InvalidData, "it holds no certificate; remove it");
        let contents = contents.ok_or_else(|| failed("use", &file, damaged()))?;
        known.insert(node, contents.hosts);
    }
    Ok(known)
}

/// Loads the folder's CA, or creates one if it has none.
fn authority(args: &CertsArgs, now: SystemTime, output: Output) -> Result<Authority, Failure> {
    let files = Files::of(&args.out, "ca");
    let usage = |message: String| Err(Failure::Usage(message));

    match (files.certificate.exists(), files.key.exists()) {
        (true, true) => {
            let authority = Authority::load(&files.read()?).map_err(not_made)?;
            match &args.cluster_name {
                Some(name) if name != authority.cluster() => usage(format!(
                    "the CA in {} belongs to the cluster {}; make one for {name} in another folder",
                    args.out.display(),
                    authority.cluster()
                )),
                _ => Ok(authority),
            }
        }
        (false, false) => {
            let Some(name) = &args.cluster_name else {
                return usage(
                    "a new CA needs the name of its cluster: --cluster-name NAME".to_owned(),
                );
            };
            let (authority, pair) = Authority::make(name.clone(), now).map_err(not_made)?;
            files.write(&pair, Existing::Kept)?;

            let expires_unix = authority.expires_unix();
            output.show(
                || json!({"ca": files.certificate, "key": files.key, "expires_unix": expires_unix}),
                || {
                    let file = files.certificate.display();
                    let until = day(expires_unix);
                    format!("made a CA for the cluster {name}: {file}, valid until {until}")
                },
            );
            Ok(authority)
        }
        (has_certificate, _) => {
            let missing = if has_certificate { &files.key } else { &files.certificate };
            usage(format!(
                "{} is missing, and the CA can't sign without it; put it back, or make a new CA in another folder",
                missing.display()
            ))
        }
    }
}

fn show_issued(issued: &Issued, hosts: &[String], files: &Files, output: Output) {
    let Issued { name, expires_unix, .. } = issued;
    output.show(
        || {
            json!({
                "node": name.node_id,
                "name": name.to_string(),
                "hosts": hosts,
                "certificate": files.certificate,
                "key": files.key,
                "expires_unix": expires_unix,
            })
        },
        || {
            format!(
                "node {}: {} and {}, for {}, valid until {}",
                name.node_id,
                files.certificate.display(),
                files.key.display(),
                hosts.join(" and "),
                day(*expires_unix)
            )
        },
    );
}

/// A certificate and its key in a folder.
struct Files {
    certificate: PathBuf,
    key: PathBuf,
}

impl Files {
    fn of(folder: &Path, stem: &str) -> Self {
        let file = |name: String| folder.join(name);
        Self { certificate: file(format!("{stem}.pem")), key: file(format!("{stem}-key.pem")) }
    }

    fn of_node(folder: &Path, node: u64) -> Self {
        Self::of(folder, &format!("node-{node}"))
    }

    fn read(&self) -> Result<PemPair, Failure> {
        let read =
            |path: &Path| fs::read_to_string(path).map_err(|error| failed("read", path, error));
        Ok(PemPair { certificate: read(&self.certificate)?, key: read(&self.key)? })
    }

    fn write(&self, pair: &PemPair, existing: Existing) -> Result<(), Failure> {
        write(&self.key, &pair.key, KEY_MODE, existing)?;
        write(&self.certificate, &pair.certificate, CERTIFICATE_MODE, existing)
    }
}

/// What becomes of a file that exists already.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Existing {
    Kept,
    Replaced,
}

/// Writes a file atomically: until it is complete, readers see the previous version.
fn write(path: &Path, text: &str, mode: u32, existing: Existing) -> Result<(), Failure> {
    let new = path.with_extension("new");
    let written = || {
        if existing == Existing::Kept && path.exists() {
            return Err(io::ErrorKind::AlreadyExists.into());
        }

        // A temporary file that an earlier run left may have another mode.
        match fs::remove_file(&new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }

        let mut file = system::create_with_mode(&new, mode)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&new, path)
    };
    written().map_err(|error| failed("write", path, error))
}

fn failed(what: &str, path: &Path, error: io::Error) -> Failure {
    Failure::local(format!("can't {what} {}", path.display()), error)
}

fn not_made(error: NotMade) -> Failure {
    Failure::local("can't create the certificate", io::Error::other(error))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use clap::Parser;
    use jam_certs::Pair;

    use super::*;

    #[derive(Parser)]
    struct CommandLine {
        #[command(flatten)]
        args: CertsArgs,
    }

    /// Runs the command on a folder. The error is the message of its failure.
    fn certs(folder: &Path, flags: &str) -> Result<(), String> {
        let line = format!("certs --out {} {flags}", folder.display());
        let CommandLine { args } =
            CommandLine::try_parse_from(line.split_whitespace()).expect("a command line");
        run(&args, Output::silent()).map_err(|failure| failure.to_string())
    }

    fn pair(folder: &Path, node: u64) -> Pair {
        let made = Files::of_node(folder, node).read().expect("both files");
        let certificate = made.certificate.as_bytes();
        let key = made.key.as_bytes();
        Pair::parse(certificate, key, SystemTime::now()).expect("a pair")
    }

    #[test]
    fn certificates_are_created_added_and_renewed() {
        let folder = tempfile::tempdir().expect("a folder");
        let folder = folder.path().join("certs");
        let refused = |flags: &str, expected: &str| {
            let refusal = certs(&folder, flags).expect_err(flags);
            assert!(refusal.contains(expected), "{refusal}");
        };
        refused("", "--nodes");
        refused("--renew", "no node has a certificate");
        refused("--nodes 1=a", "--cluster-name");

        certs(&folder, "--cluster-name home --nodes 1=a,2=b,2=10.0.0.2").expect("a new set");
        let [first, second] = [1, 2].map(|node| pair(&folder, node));
        assert_eq!(second.contents.hosts, ["b", "10.0.0.2"]);

        refused("--nodes 3=c,1=a", "node 1 has a certificate");
        refused("--nodes 3=c --cluster-name away", "the cluster home");
        certs(&folder, "--nodes 3=c").expect("one more");
        assert_eq!(pair(&folder, 3).contents.uris, ["jam://home/node/3"]);
        assert_eq!(pair(&folder, 1).certified.cert, first.certified.cert, "it stays");

        certs(&folder, "--renew --lifetime 10d").expect("new ones");
        let renewed = pair(&folder, 2);
        assert_ne!(renewed.certified.cert, second.certified.cert);
        assert_eq!(renewed.contents.hosts, second.contents.hosts);
        assert!(renewed.contents.expires_unix < second.contents.expires_unix);

        for file in fs::read_dir(&folder).expect("a folder") {
            let file = file.expect("a file");
            let name = file.file_name().into_string().expect("a name");
            let mode = file.metadata().expect("its mode").permissions().mode() & 0o777;
            assert_eq!(mode & 0o077 == 0, name.ends_with("-key.pem"), "{name} {mode:o}");
        }

        fs::remove_file(folder.join("ca-key.pem")).expect("it was there");
        refused("--nodes 4=d", "ca-key.pem is missing");
    }
}
