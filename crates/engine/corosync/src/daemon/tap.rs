//! A tap device: a network interface whose other end is a descriptor of ours. Each read is a frame
//! that the host sends, each write one that it receives.
//!
//! Source: the kernel's `Documentation/networking/tuntap.rst`, `netdevice(7)`, `ipv6(7)`.
#![allow(unsafe_code)]

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Write};
use std::mem::zeroed;
use std::net::{IpAddr, Ipv4Addr};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::OpenOptionsExt;

use socket2::{Domain, Socket, Type};

/// The kernel removes the device when this is dropped.
#[derive(Debug)]
pub(super) struct Tap {
    file: File,
    name: String,
}

impl Tap {
    pub(super) fn open(name: &str) -> io::Result<Tap> {
        let mut options = OpenOptions::new();
        let options = options.read(true).write(true).custom_flags(libc::O_NONBLOCK);
        let tap = Tap { file: options.open("/dev/net/tun")?, name: name.to_owned() };
        let mut request = tap.request();
        request.ifr_ifru.ifru_flags = (libc::IFF_TAP | libc::IFF_NO_PI) as libc::c_short;
        // SAFETY: this request takes an `ifreq`, which outlives the call.
        unsafe { call(&tap.file, libc::TUNSETIFF, &mut request)? };
        Ok(tap)
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn set_mac(&self, mac: [u8; 6]) -> io::Result<()> {
        let mut request = self.request();
        // SAFETY: an all-zero `sockaddr` is valid.
        let mut address: libc::sockaddr = unsafe { zeroed() };
        address.sa_family = libc::ARPHRD_ETHER;
        for (to, byte) in address.sa_data.iter_mut().zip(mac) {
            *to = byte as libc::c_char;
        }
        request.ifr_ifru.ifru_hwaddr = address;
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
        // SAFETY: this request takes an `ifreq`, which outlives the call.
        unsafe { call(&socket, libc::SIOCSIFHWADDR as _, &mut request) }
    }

    /// Sets the address and prefix length.
    pub(super) fn set_ip(&self, ip: IpAddr, prefix: u8) -> io::Result<()> {
        let mut request = self.request();
        match ip {
            IpAddr::V4(ip) => {
                let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
                let hosts = u32::MAX.checked_shr(prefix.into()).unwrap_or(0);
                request.ifr_ifru.ifru_addr = sockaddr(ip);
                // SAFETY: these requests take an `ifreq`, which outlives the calls.
                unsafe { call(&socket, libc::SIOCSIFADDR as _, &mut request)? };
                request.ifr_ifru.ifru_netmask = sockaddr(Ipv4Addr::from_bits(!hosts));
                // SAFETY: as above.
                unsafe { call(&socket, libc::SIOCSIFNETMASK as _, &mut request) }
            }
            IpAddr::V6(ip) => {
                let socket = Socket::new(Domain::IPV6, Type::DGRAM, None)?;
                // SAFETY: this request takes an `ifreq`, which outlives the call.
                unsafe { call(&socket, libc::SIOCGIFINDEX as _, &mut request)? };
                let mut request = libc::in6_ifreq {
                    ifr6_addr: libc::in6_addr { s6_addr: ip.octets() },
                    ifr6_prefixlen: prefix.into(),
                    // SAFETY: the kernel has just written the number there.
                    ifr6_ifindex: unsafe { request.ifr_ifru.ifru_ifindex },
                };
                // SAFETY: on a socket of this family the request takes an `in6_ifreq`.
                unsafe { call(&socket, libc::SIOCSIFADDR as _, &mut request) }
            }
        }
    }

    /// Brings the interface up or down.
    pub(super) fn set_up(&self, is_up: bool) -> io::Result<()> {
        let mut request = self.request();
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, None)?;
        // SAFETY: this request takes an `ifreq`, which outlives the call.
        unsafe { call(&socket, libc::SIOCGIFFLAGS as _, &mut request)? };
        let up = libc::IFF_UP as libc::c_short;
        // SAFETY: the kernel has just written the flags there.
        let flags = unsafe { request.ifr_ifru.ifru_flags };
        request.ifr_ifru.ifru_flags = if is_up { flags | up } else { flags & !up };
        // SAFETY: as above.
        unsafe { call(&socket, libc::SIOCSIFFLAGS as _, &mut request) }
    }

    /// Reads a frame without blocking.
    pub(super) fn read<'a>(&self, buffer: &'a mut [u8]) -> io::Result<Option<&'a [u8]>> {
        loop {
            return match (&self.file).read(buffer) {
                Ok(count) => Ok(buffer.get(..count)),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => Ok(None),
                Err(error) => Err(error),
            };
        }
    }

    /// Writes a frame. On error it is dropped, as on a real network.
    pub(super) fn write(&self, frame: &[u8]) {
        let _ = (&self.file).write(frame);
    }

    /// An ioctl argument that is empty except for the device's name.
    fn request(&self) -> libc::ifreq {
        // SAFETY: an all-zero `ifreq` is valid.
        let mut request: libc::ifreq = unsafe { zeroed() };
        // Keep the terminating NUL.
        let room = request.ifr_name.len() - 1;
        for (to, byte) in request.ifr_name.iter_mut().zip(self.name.bytes().take(room)) {
            *to = byte as libc::c_char;
        }
        request
    }
}

impl AsFd for Tap {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

fn sockaddr(ip: Ipv4Addr) -> libc::sockaddr {
    // SAFETY: an all-zero `sockaddr` is valid.
    let mut address: libc::sockaddr = unsafe { zeroed() };
    address.sa_family = libc::AF_INET as libc::sa_family_t;
    // The address follows the port, as in `sockaddr_in`.
    for (to, byte) in address.sa_data.iter_mut().skip(2).zip(ip.octets()) {
        *to = byte as libc::c_char;
    }
    address
}

/// # Safety
/// `argument` must have the type that `request` expects on this kind of descriptor.
unsafe fn call<T>(fd: &impl AsRawFd, request: libc::Ioctl, argument: &mut T) -> io::Result<()> {
    // SAFETY: the caller guarantees the type, and the reference is valid during the call.
    match unsafe { libc::ioctl(fd.as_raw_fd(), request, std::ptr::from_mut(argument)) } {
        0.. => Ok(()),
        _ => Err(io::Error::last_os_error()),
    }
}
