//! A network interface whose packets this process reads and writes.
#![expect(unsafe_code, reason = "rustix has no wrapper for this ioctl")]

use std::fs::File;
use std::io;
use std::os::fd::AsFd;

use rustix::ioctl::{Opcode, Updater, ioctl, opcode};

/// TUNSETIFF of `linux/if_tun.h`.
const SET_INTERFACE: Opcode = opcode::write::<i32>(b'T', 202);
/// IFF_TUN | IFF_NO_PI of the same header: bare IP packets, without a prefix.
const PLAIN_IP: u16 = 0x1001;

/// Creates `wlan0` in the network namespace of a process. Needs root.
pub(super) fn create_in(pid: u32) -> io::Result<File> {
    // Only this thread enters the namespace.
    let create = move || -> io::Result<File> {
        let namespace = File::open(format!("/proc/{pid}/ns/net"))?;
        rustix::thread::move_into_link_name_space(namespace.as_fd(), None)?;
        let device = File::options().read(true).write(true).open("/dev/net/tun")?;

        let mut request = [0_u8; 40];
        request[..5].copy_from_slice(b"wlan0");
        request[16..18].copy_from_slice(&PLAIN_IP.to_ne_bytes());
        // SAFETY: the kernel reads and writes one `struct ifreq`, which has 40 bytes: a name of 16,
        // and then the flags.
        unsafe { ioctl(&device, Updater::<SET_INTERFACE, [u8; 40]>::new(&mut request)) }?;
        Ok(device)
    };

    std::thread::spawn(create).join().map_err(|_| io::Error::other("a thread panicked"))?
}
