//! Pacemaker's result codes, with their names, texts and exit statuses.
//!
//! Pacemaker numbers them in two ways. Tools print the *standard* number: 0, a positive errno, or
//! a code below -1000. Messages carry the *legacy* number (in `cib_rc`, for example): 0, a negative
//! errno, or a code from -201 to -217.
//!
//! Source: `spec/pacemaker-ipc.md` §11.2, `spec/cli-pacemaker.md` §3.2 and §3.3.

use std::{fmt, io};

use base::CrmExit;

/// The result of an operation. When used as an error, it is never [`Self::OK`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ResultCode(i32);

impl ResultCode {
    pub const OK: Self = Self(0);
    pub const EPERM: Self = Self(1);
    pub const ENOENT: Self = Self(2);
    pub const EIO: Self = Self(5);
    pub const ENXIO: Self = Self(6);
    pub const EBADF: Self = Self(9);
    pub const EAGAIN: Self = Self(11);
    pub const ENOMEM: Self = Self(12);
    pub const EACCES: Self = Self(13);
    pub const EBUSY: Self = Self(16);
    pub const EEXIST: Self = Self(17);
    pub const ENODEV: Self = Self(19);
    pub const ENOTDIR: Self = Self(20);
    pub const EINVAL: Self = Self(22);
    pub const ENOSPC: Self = Self(28);
    pub const EPIPE: Self = Self(32);
    pub const ENOSYS: Self = Self(38);
    pub const ENOMSG: Self = Self(42);
    pub const ENODATA: Self = Self(61);
    pub const ETIME: Self = Self(62);
    pub const ECOMM: Self = Self(70);
    pub const EPROTO: Self = Self(71);
    pub const EBADMSG: Self = Self(74);
    pub const EOVERFLOW: Self = Self(75);
    pub const ENOTUNIQ: Self = Self(76);
    pub const EMSGSIZE: Self = Self(90);
    pub const EPROTONOSUPPORT: Self = Self(93);
    pub const EOPNOTSUPP: Self = Self(95);
    pub const ECONNABORTED: Self = Self(103);
    pub const ECONNRESET: Self = Self(104);
    pub const ENOTCONN: Self = Self(107);
    pub const ETIMEDOUT: Self = Self(110);
    pub const ECONNREFUSED: Self = Self(111);
    pub const EHOSTUNREACH: Self = Self(113);
    pub const EALREADY: Self = Self(114);
    pub const EINPROGRESS: Self = Self(115);
    pub const EREMOTEIO: Self = Self(121);
    pub const ECANCELED: Self = Self(125);
    pub const GENERIC: Self = Self(-1001);
    pub const UNKNOWN_FORMAT: Self = Self(-1002);
    pub const BAD_NVPAIR: Self = Self(-1003);
    pub const ALREADY: Self = Self(-1004);
    pub const NODE_UNKNOWN: Self = Self(-1005);
    pub const MULTIPLE: Self = Self(-1006);
    pub const CIB_CORRUPT: Self = Self(-1007);
    pub const CIB_SAVE: Self = Self(-1008);
    pub const CIB_BACKUP: Self = Self(-1009);
    pub const CIB_MODIFIED: Self = Self(-1010);
    pub const DIFF_RESYNC: Self = Self(-1011);
    pub const DIFF_FAILED: Self = Self(-1012);
    pub const OLD_DATA: Self = Self(-1013);
    pub const TRANSFORM_FAILED: Self = Self(-1014);
    pub const SCHEMA_UNCHANGED: Self = Self(-1015);
    pub const SCHEMA_VALIDATION: Self = Self(-1016);
    pub const NO_QUORUM: Self = Self(-1017);
    pub const OP_UNSATISFIED: Self = Self(-1021);
    pub const UNDETERMINED: Self = Self(-1022);
    pub const BEFORE_RANGE: Self = Self(-1023);
    pub const WITHIN_RANGE: Self = Self(-1024);
    pub const AFTER_RANGE: Self = Self(-1025);
    pub const NO_OUTPUT: Self = Self(-1026);
    pub const NO_INPUT: Self = Self(-1027);
    pub const UNPACK_ERROR: Self = Self(-1032);
    pub const DUPLICATE_ID: Self = Self(-1033);
    pub const BAD_INPUT: Self = Self(-1035);
    pub const NO_DC: Self = Self(-1040);
    /// A daemon rejected this user's connection. As in upstream's tools, the text is that of
    /// `EACCES` and the exit status that of `ENOTCONN`.
    pub const CONNECTION_DENIED: Self = Self(-1999);

    pub const fn from_standard(number: i32) -> Self {
        Self(number)
    }

    pub const fn standard(self) -> i32 {
        self.0
    }

    /// Converts a legacy number. Its sign is ignored, as upstream does.
    pub fn from_wire(number: i32) -> Self {
        let number = number.saturating_abs();
        LEGACY.iter().find(|row| row.0 == number).map_or(Self(number), |row| row.2)
    }

    /// The legacy number: 0 or negative. A code without one is sent as [`Self::GENERIC`].
    pub fn wire(self) -> i32 {
        if self.0 >= 0 {
            return -self.0;
        }
        self.legacy_row().map_or_else(|| Self::GENERIC.wire(), |row| -row.0)
    }

    /// The errno of an I/O error, or `EIO` if it has none.
    pub fn of_io(error: &io::Error) -> Self {
        error.raw_os_error().map_or(Self::EIO, Self)
    }

    pub const fn is_ok(self) -> bool {
        self.0 == 0
    }

    /// Turns any code except [`Self::OK`] into an error.
    pub const fn ok(self) -> Result<(), Self> {
        if self.is_ok() { Ok(()) } else { Err(self) }
    }

    /// The standard name, such as `EACCES` or `pcmk_rc_old_data`.
    pub fn name(self) -> &'static str {
        if self.is_ok() { "pcmk_rc_ok" } else { self.row().map_or("Unknown", |row| row.1) }
    }

    /// The legacy name, such as `EACCES` or `pcmk_err_old_data`.
    pub fn symbol(self) -> &'static str {
        if self.is_ok() { "OK" } else { self.legacy_row().map_or_else(|| self.name(), |row| row.1) }
    }

    /// The text used in messages.
    pub fn description(self) -> String {
        match self.row() {
            Some(row) => row.2.to_owned(),
            None if self.is_ok() => "OK".to_owned(),
            None if self == Self::CONNECTION_DENIED => Self::EACCES.description(),
            None if self.0 > 0 => format!("Unknown error {}", self.0),
            None => "Error".to_owned(),
        }
    }

    /// The exit status of a tool that ends with this result.
    pub fn exit(self) -> CrmExit {
        // These are standard numbers; `ERRNO` and `PCMK` below give their names.
        match self.0 {
            0 | -1026 => CrmExit::Ok,
            -1017 => CrmExit::Quorum,
            -1013 => CrmExit::Old,
            -1007 | -1016 | -1015 | -1014 | -1032 => CrmExit::Config,
            -1003 => CrmExit::InvalidParam,
            13 => CrmExit::InsufficientPriv,
            9 | 14 | 22 | 38 | 75 => CrmExit::Software,
            42 | 71 | 74 | 90 | 91 | 92 | 93 => CrmExit::Protocol,
            12 | 70 => CrmExit::Oserr,
            103 | 104 | 107 | 111 | -1999 => CrmExit::Disconnect,
            17 | -1004 => CrmExit::Exists,
            5 | -1029 | -1030 => CrmExit::Ioerr,
            95 => CrmExit::UnimplementFeature,
            76 | -1006 | -1033 => CrmExit::Multiple,
            2 | 6 | 19 | -1002 => CrmExit::Nosuch,
            -1005 | -1038 => CrmExit::Nohost,
            62 | 110 => CrmExit::Timeout,
            11 | 16 | -1021 => CrmExit::Unsatisfied,
            -1023 => CrmExit::NotYetInEffect,
            -1025 => CrmExit::Expired,
            -1022 => CrmExit::Indeterminate,
            -1027 => CrmExit::Noinput,
            -1035 | -1036 => CrmExit::Dataerr,
            -1040 => CrmExit::NoDc,
            -1043 => CrmExit::Digest,
            _ => CrmExit::Error,
        }
    }

    /// Like [`Self::exit`], for tools that treat an unreachable CIB as missing input.
    pub fn exit_without_input(self) -> CrmExit {
        match self {
            Self::CONNECTION_DENIED | Self::ENOTCONN => CrmExit::Noinput,
            _ => self.exit(),
        }
    }

    fn row(self) -> Option<&'static (i32, &'static str, &'static str)> {
        PCMK.iter().chain(ERRNO).find(|row| row.0 == self.0)
    }

    fn legacy_row(self) -> Option<&'static (i32, &'static str, Self)> {
        LEGACY.iter().find(|row| row.2 == self)
    }
}

impl fmt::Display for ResultCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.description())
    }
}

impl fmt::Debug for ResultCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.symbol(), self.wire())
    }
}

impl std::error::Error for ResultCode {}

/// Pacemaker's own codes: number, name, text; ascending.
pub const PCMK: &[(i32, &str, &str)] = &[
    (-1043, "pcmk_rc_digest_mismatch", "Digest does not match expected value"),
    (-1042, "pcmk_rc_cs_internal", "Internal corosync error"),
    (-1041, "pcmk_rc_ipc_more", "More IPC message fragments to send"),
    (-1040, "pcmk_rc_no_dc", "DC is not yet elected"),
    (-1039, "pcmk_rc_compression", "Compression/decompression error"),
    (-1038, "pcmk_rc_ns_resolution", "Nameserver resolution error"),
    (-1037, "pcmk_rc_no_transaction", "No active transaction found"),
    (-1036, "pcmk_rc_bad_xml_patch", "Bad XML patch format"),
    (-1035, "pcmk_rc_bad_input", "Bad input value provided"),
    (-1034, "pcmk_rc_disabled", "Disabled"),
    (-1033, "pcmk_rc_duplicate_id", "Two or more XML elements have the same ID"),
    (-1032, "pcmk_rc_unpack_error", "Unable to parse CIB XML"),
    (-1031, "pcmk_rc_invalid_transition", "Cluster simulation produced invalid transition"),
    (-1030, "pcmk_rc_graph_error", "Error writing graph file"),
    (-1029, "pcmk_rc_dot_error", "Error writing dot(1) file"),
    (-1028, "pcmk_rc_underflow", "Value too small to be stored in data type"),
    (-1027, "pcmk_rc_no_input", "Input file not available"),
    (-1026, "pcmk_rc_no_output", "Output message produced no output"),
    (-1025, "pcmk_rc_after_range", "Result occurs after given range"),
    (-1024, "pcmk_rc_within_range", "Result occurs within given range"),
    (-1023, "pcmk_rc_before_range", "Result occurs before given range"),
    (-1022, "pcmk_rc_undetermined", "Result undetermined"),
    (-1021, "pcmk_rc_op_unsatisfied", "Not applicable under current conditions"),
    (-1020, "pcmk_rc_ipc_pid_only", "IPC server process is active but not accepting connections"),
    (-1019, "pcmk_rc_ipc_unresponsive", "IPC server is unresponsive"),
    (-1018, "pcmk_rc_ipc_unauthorized", "IPC server is blocked by unauthorized process"),
    (-1017, "pcmk_rc_no_quorum", "Operation requires quorum"),
    (-1016, "pcmk_rc_schema_validation", "Update does not conform to the configured schema"),
    (-1015, "pcmk_rc_schema_unchanged", "Schema is already the latest available"),
    (-1014, "pcmk_rc_transform_failed", "Schema transform failed"),
    (-1013, "pcmk_rc_old_data", "Update was older than existing configuration"),
    (-1012, "pcmk_rc_diff_failed", "Application of update diff failed"),
    (-1011, "pcmk_rc_diff_resync", "Application of update diff failed, requesting full refresh"),
    (-1010, "pcmk_rc_cib_modified", "On-disk configuration was manually modified"),
    (-1009, "pcmk_rc_cib_backup", "Could not archive previous configuration"),
    (-1008, "pcmk_rc_cib_save", "Could not save new configuration to disk"),
    (-1007, "pcmk_rc_cib_corrupt", "Could not parse on-disk configuration"),
    (-1006, "pcmk_rc_multiple", "Resource active on multiple nodes"),
    (-1005, "pcmk_rc_node_unknown", "Node not found"),
    (-1004, "pcmk_rc_already", "Already in requested state"),
    (-1003, "pcmk_rc_bad_nvpair", "Bad name/value pair given"),
    (-1002, "pcmk_rc_unknown_format", "Unknown output format"),
    (-1001, "pcmk_rc_error", "Error"),
];

/// System error numbers of Linux: number, name, text; ascending.
pub const ERRNO: &[(i32, &str, &str)] = &[
    (1, "EPERM", "Operation not permitted"),
    (2, "ENOENT", "No such file or directory"),
    (3, "ESRCH", "No such process"),
    (4, "EINTR", "Interrupted system call"),
    (5, "EIO", "Input/output error"),
    (6, "ENXIO", "No such device or address"),
    (7, "E2BIG", "Argument list too long"),
    (8, "ENOEXEC", "Exec format error"),
    (9, "EBADF", "Bad file descriptor"),
    (10, "ECHILD", "No child processes"),
    (11, "EAGAIN", "Resource temporarily unavailable"),
    (12, "ENOMEM", "Cannot allocate memory"),
    (13, "EACCES", "Permission denied"),
    (14, "EFAULT", "Bad address"),
    (15, "ENOTBLK", "Block device required"),
    (16, "EBUSY", "Device or resource busy"),
    (17, "EEXIST", "File exists"),
    (18, "EXDEV", "Invalid cross-device link"),
    (19, "ENODEV", "No such device"),
    (20, "ENOTDIR", "Not a directory"),
    (21, "EISDIR", "Is a directory"),
    (22, "EINVAL", "Invalid argument"),
    (23, "ENFILE", "Too many open files in system"),
    (24, "EMFILE", "Too many open files"),
    (25, "ENOTTY", "Inappropriate ioctl for device"),
    (26, "ETXTBSY", "Text file busy"),
    (27, "EFBIG", "File too large"),
    (28, "ENOSPC", "No space left on device"),
    (29, "ESPIPE", "Illegal seek"),
    (30, "EROFS", "Read-only file system"),
    (31, "EMLINK", "Too many links"),
    (32, "EPIPE", "Broken pipe"),
    (33, "EDOM", "Numerical argument out of domain"),
    (34, "ERANGE", "Numerical result out of range"),
    (35, "EDEADLOCK", "Resource deadlock avoided"),
    (36, "ENAMETOOLONG", "File name too long"),
    (37, "ENOLCK", "No locks available"),
    (38, "ENOSYS", "Function not implemented"),
    (39, "ENOTEMPTY", "Directory not empty"),
    (40, "ELOOP", "Too many levels of symbolic links"),
    (42, "ENOMSG", "No message of desired type"),
    (43, "EIDRM", "Identifier removed"),
    (44, "ECHRNG", "Channel number out of range"),
    (45, "EL2NSYNC", "Level 2 not synchronized"),
    (46, "EL3HLT", "Level 3 halted"),
    (47, "EL3RST", "Level 3 reset"),
    (49, "EUNATCH", "Protocol driver not attached"),
    (51, "EL2HLT", "Level 2 halted"),
    (52, "EBADE", "Invalid exchange"),
    (53, "EBADR", "Invalid request descriptor"),
    (54, "EXFULL", "Exchange full"),
    (56, "EBADRQC", "Invalid request code"),
    (57, "EBADSLT", "Invalid slot"),
    (60, "ENOSTR", "Device not a stream"),
    (61, "ENODATA", "No data available"),
    (62, "ETIME", "Timer expired"),
    (63, "ENOSR", "Out of streams resources"),
    (64, "ENONET", "Machine is not on the network"),
    (65, "ENOPKG", "Package not installed"),
    (66, "EREMOTE", "Object is remote"),
    (67, "ENOLINK", "Link has been severed"),
    (70, "ECOMM", "Communication error on send"),
    (71, "EPROTO", "Protocol error"),
    (72, "EMULTIHOP", "Multihop attempted"),
    (74, "EBADMSG", "Bad message"),
    (75, "EOVERFLOW", "Value too large for defined data type"),
    (76, "ENOTUNIQ", "Name not unique on network"),
    (77, "EBADFD", "File descriptor in bad state"),
    (78, "EREMCHG", "Remote address changed"),
    (79, "ELIBACC", "Can not access a needed shared library"),
    (80, "ELIBBAD", "Accessing a corrupted shared library"),
    (81, "ELIBSCN", ".lib section in a.out corrupted"),
    (82, "ELIBMAX", "Attempting to link in too many shared libraries"),
    (83, "ELIBEXEC", "Cannot exec a shared library directly"),
    (84, "EILSEQ", "Invalid or incomplete multibyte or wide character"),
    (85, "ERESTART", "Interrupted system call should be restarted"),
    (86, "ESTRPIPE", "Streams pipe error"),
    (87, "EUSERS", "Too many users"),
    (88, "ENOTSOCK", "Socket operation on non-socket"),
    (89, "EDESTADDRREQ", "Destination address required"),
    (90, "EMSGSIZE", "Message too long"),
    (91, "EPROTOTYPE", "Protocol wrong type for socket"),
    (92, "ENOPROTOOPT", "Protocol not available"),
    (93, "EPROTONOSUPPORT", "Protocol not supported"),
    (94, "ESOCKTNOSUPPORT", "Socket type not supported"),
    (95, "EOPNOTSUPP", "Operation not supported"),
    (96, "EPFNOSUPPORT", "Protocol family not supported"),
    (97, "EAFNOSUPPORT", "Address family not supported by protocol"),
    (98, "EADDRINUSE", "Address already in use"),
    (99, "EADDRNOTAVAIL", "Cannot assign requested address"),
    (100, "ENETDOWN", "Network is down"),
    (101, "ENETUNREACH", "Network is unreachable"),
    (102, "ENETRESET", "Network dropped connection on reset"),
    (103, "ECONNABORTED", "Software caused connection abort"),
    (104, "ECONNRESET", "Connection reset by peer"),
    (105, "ENOBUFS", "No buffer space available"),
    (106, "EISCONN", "Transport endpoint is already connected"),
    (107, "ENOTCONN", "Transport endpoint is not connected"),
    (108, "ESHUTDOWN", "Cannot send after transport endpoint shutdown"),
    (110, "ETIMEDOUT", "Connection timed out"),
    (111, "ECONNREFUSED", "Connection refused"),
    (112, "EHOSTDOWN", "Host is down"),
    (113, "EHOSTUNREACH", "No route to host"),
    (114, "EALREADY", "Operation already in progress"),
    (115, "EINPROGRESS", "Operation now in progress"),
    (116, "ESTALE", "Stale file handle"),
    (117, "EUCLEAN", "Structure needs cleaning"),
    (120, "EISNAM", "Is a named type file"),
    (121, "EREMOTEIO", "Remote I/O error"),
    (122, "EDQUOT", "Disk quota exceeded"),
    (123, "ENOMEDIUM", "No medium found"),
    (124, "EMEDIUMTYPE", "Wrong medium type"),
    (125, "ECANCELED", "Operation canceled"),
    (126, "ENOKEY", "Required key not available"),
    (127, "EKEYEXPIRED", "Key has expired"),
    (128, "EKEYREVOKED", "Key has been revoked"),
    (129, "EKEYREJECTED", "Key was rejected by service"),
];

/// Pacemaker's own legacy codes: number (negated on the wire), name, code; ascending.
pub const LEGACY: &[(i32, &str, ResultCode)] = &[
    (201, "pcmk_err_generic", ResultCode::GENERIC),
    (202, "pcmk_err_no_quorum", ResultCode::NO_QUORUM),
    (203, "pcmk_err_schema_validation", ResultCode::SCHEMA_VALIDATION),
    (204, "pcmk_err_transform_failed", ResultCode::TRANSFORM_FAILED),
    (205, "pcmk_err_old_data", ResultCode::OLD_DATA),
    (206, "pcmk_err_diff_failed", ResultCode::DIFF_FAILED),
    (207, "pcmk_err_diff_resync", ResultCode::DIFF_RESYNC),
    (208, "pcmk_err_cib_modified", ResultCode::CIB_MODIFIED),
    (209, "pcmk_err_cib_backup", ResultCode::CIB_BACKUP),
    (210, "pcmk_err_cib_save", ResultCode::CIB_SAVE),
    (211, "pcmk_err_schema_unchanged", ResultCode::SCHEMA_UNCHANGED),
    (212, "pcmk_err_cib_corrupt", ResultCode::CIB_CORRUPT),
    (213, "pcmk_err_multiple", ResultCode::MULTIPLE),
    (214, "pcmk_err_node_unknown", ResultCode::NODE_UNKNOWN),
    (215, "pcmk_err_already", ResultCode::ALREADY),
    (216, "pcmk_err_bad_nvpair", ResultCode::BAD_NVPAIR),
    (217, "pcmk_err_unknown_format", ResultCode::UNKNOWN_FORMAT),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_have_texts_and_exit_codes() {
        let schema = ResultCode::from_wire(-203);
        assert_eq!(schema, ResultCode::SCHEMA_VALIDATION);
        assert_eq!(schema.to_string(), "Update does not conform to the configured schema");
        assert_eq!(schema.exit(), CrmExit::Config);
        assert_eq!(ResultCode::from_wire(6), ResultCode::ENXIO);
        assert_eq!(ResultCode::ENXIO.exit(), CrmExit::Nosuch);
        assert_eq!(ResultCode::from_wire(-9999).to_string(), "Unknown error 9999");
        assert!(ResultCode::OK.ok().is_ok() && ResultCode::EINVAL.ok() == Err(ResultCode::EINVAL));
    }

    #[test]
    fn legacy_numbers_round_trip() {
        for number in -2000..=0 {
            assert_eq!(ResultCode::from_wire(number).wire(), number);
        }
        assert_eq!(ResultCode::from_wire(-205).standard(), -1013);
        assert_eq!(ResultCode::NO_DC.wire(), -201);
    }

    #[test]
    fn tables_ascend_and_are_unique() {
        for table in [PCMK, ERRNO] {
            assert!(table.is_sorted_by(|a, b| a.0 < b.0));
        }
        assert!(LEGACY.is_sorted_by(|a, b| a.0 < b.0));
    }
}
