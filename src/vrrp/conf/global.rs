//! The `global_defs` block.

use super::balance::Sync;
use super::instance::Announcing;
use super::tree::Statement;
use super::{Command, Complaints, Fifo, fifo, values};
use ha_base::time::Duration;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// Global settings, and the defaults for instances.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Global {
    pub router_id: Option<String>,
    pub version: Option<u8>,
    pub announcing: Announcing,
    pub group4: Ipv4Addr,
    pub group6: Ipv6Addr,
    pub skip_check_addresses: bool,
    /// `v3_checksum_as_v2`
    pub plain_checksum: bool,
    pub check_unicast_source: bool,
    pub strict: bool,
    /// `reload_check_config`
    pub checks_reload: bool,
    /// `fifo_write_vrrp_states_on_reload`
    pub writes_states_on_reload: bool,
    pub answer_lower: bool,
    pub answer_higher: bool,
    pub down_adverts: u32,
    pub startup_delay: Duration,
    /// The user and optional group.
    pub script_user: Vec<String>,
    pub script_security: bool,
    pub startup: Hook,
    pub shutdown: Hook,
    /// The interface of static addresses that have no `dev`.
    pub default_interface: String,
    /// Whether the name of the data file includes the namespace and `instance`.
    pub data_use_instance: bool,
    pub fifos: Vec<Fifo>,
    /// The default for `notify_priority_changes`.
    pub priority_changes: bool,
    pub umask: Option<u32>,
    pub realtime: Option<u8>,
    pub no_swap: bool,
    pub mail: Mail,
    /// The default for instances.
    pub smtp_alert: bool,
    /// The default for real servers.
    pub smtp_alert_checker: bool,
    pub sync: Option<Sync>,
    /// Whether to remove unconfigured IPVS services at startup.
    pub flush: bool,
    /// The IPVS timeouts for TCP, TCP FIN and UDP, in seconds. 0 leaves a timeout unchanged.
    pub timeouts: [u32; 3],
}

/// `startup_script` or `shutdown_script`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hook {
    pub command: Option<Command>,
    pub timeout: Duration,
}

impl Hook {
    const NONE: Self = Self {
        command: None,
        timeout: Duration::from_secs(10),
    };

    fn read(&mut self, s: &Statement, complaints: &mut Complaints) {
        let word = &s.words[0];
        match self.command {
            _ if word.ends_with("_timeout") => {
                self.timeout = s.seconds(1.0, 1000.0, complaints).unwrap_or(self.timeout)
            }
            Some(_) => complaints.warn(&s.place, format!("{word} is already set; ignored")),
            None => self.command = s.command(false, complaints),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mail {
    pub to: Vec<String>,
    pub from: Option<String>,
    /// The SMTP server's name or address. If `None`, no mail is sent.
    pub server: Option<String>,
    pub port: u16,
    pub helo: Option<String>,
    pub timeout: Duration,
    pub of_faults: bool,
}

impl Default for Global {
    /// The defaults, as reported by keepalived 2.2.7.
    fn default() -> Self {
        Self {
            router_id: None,
            version: None,
            announcing: Announcing::default(),
            group4: Ipv4Addr::new(224, 0, 0, 18),
            group6: Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 0x12),
            skip_check_addresses: false,
            plain_checksum: false,
            check_unicast_source: false,
            strict: false,
            checks_reload: false,
            writes_states_on_reload: false,
            answer_lower: true,
            answer_higher: false,
            down_adverts: 3,
            startup_delay: Duration::ZERO,
            script_user: Vec::new(),
            script_security: false,
            startup: Hook::NONE,
            shutdown: Hook::NONE,
            default_interface: "eth0".to_owned(),
            data_use_instance: false,
            fifos: Vec::new(),
            priority_changes: false,
            umask: None,
            realtime: None,
            no_swap: false,
            mail: Mail {
                to: Vec::new(),
                from: None,
                server: None,
                port: 25,
                helo: None,
                timeout: Duration::from_secs(30),
                of_faults: true,
            },
            smtp_alert: false,
            smtp_alert_checker: true,
            sync: None,
            flush: false,
            timeouts: [0; 3],
        }
    }
}

/// keepalived keywords that hb_vrrp does not support, and that do not affect the addresses.
const NOT_DONE: [&str; 26] = [
    "checker_log_all_failures",
    "config_save_dir",
    "dbus_service_name",
    "disable_local_igmp",
    "enable_dbus",
    "enable_snmp_checker",
    "enable_snmp_keepalived",
    "enable_snmp_rfc",
    "enable_snmp_rfcv2",
    "enable_snmp_rfcv3",
    "enable_snmp_vrrp",
    "enable_traps",
    "log_unknown_vrids",
    "lvs_flush_on_stop",
    "lvs_flush_onstop",
    "nftables",
    "no_checker_emails",
    "reload_file",
    "reload_repeat",
    "rs_init_notifies",
    "snmp_socket",
    "tmp_config_directory",
    "vrrp_garp_extra_if",
    "vrrp_ipsets",
    "vrrp_iptables",
    "vrrp_vmac_garp_intvl",
];

pub(super) fn read(block: &Statement, global: &mut Global, complaints: &mut Complaints) {
    let mut readers = Vec::new();
    for s in block.block.iter().flatten() {
        let word = s.words[0].as_str();
        match word {
            "router_id" | "lvs_id" => global.router_id = s.word(0).map(str::to_owned),
            "notification_email" => {
                let all = s.entries();
                global.mail.to = all.iter().flat_map(|e| e.words.iter().cloned()).collect();
            }
            "notification_email_from" => global.mail.from = s.word(0).map(str::to_owned),
            "smtp_server" => {
                global.mail.server = s.word(0).map(str::to_owned);
                if let Some(port) = s.word(1) {
                    match port.parse() {
                        Ok(port) => global.mail.port = port,
                        Err(_) => complaints.warn(&s.place, format!("smtp_server: invalid port \"{port}\"; using 25")),
                    }
                }
            }
            "smtp_helo_name" => global.mail.helo = s.word(0).map(str::to_owned),
            "smtp_connect_timeout" => {
                global.mail.timeout = s.seconds(0.001, 3600.0, complaints).unwrap_or(global.mail.timeout);
            }
            "smtp_alert" => {
                let on = s.switch(complaints).unwrap_or(true);
                (global.smtp_alert, global.smtp_alert_checker) = (on, on);
            }
            "smtp_alert_vrrp" => global.smtp_alert = s.switch(complaints).unwrap_or(true),
            "smtp_alert_checker" => global.smtp_alert_checker = s.switch(complaints).unwrap_or(true),
            "no_email_faults" => global.mail.of_faults = false,
            "vrrp_version" => global.version = s.number(2..=3, complaints).map(|n| n as u8),
            "vrrp_mcast_group4" => match s.ip(complaints) {
                Some(IpAddr::V4(ip)) if ip.is_multicast() => global.group4 = ip,
                Some(ip) => complaints.warn(&s.place, format!("{ip} is not an IPv4 multicast address; ignored")),
                None => {}
            },
            "vrrp_mcast_group6" => match s.ip(complaints) {
                Some(IpAddr::V6(ip)) if ip.is_multicast() => global.group6 = ip,
                Some(ip) => complaints.warn(&s.place, format!("{ip} is not an IPv6 multicast address; ignored")),
                None => {}
            },
            "vrrp_skip_check_adv_addr" => global.skip_check_addresses = s.switch(complaints).unwrap_or(true),
            "v3_checksum_as_v2" => global.plain_checksum = s.switch(complaints).unwrap_or(true),
            "vrrp_check_unicast_src" => global.check_unicast_source = true,
            "vrrp_strict" => global.strict = true,
            "startup_script" | "startup_script_timeout" => global.startup.read(s, complaints),
            "shutdown_script" | "shutdown_script_timeout" => global.shutdown.read(s, complaints),
            "default_interface" => {
                if let Some(name) = s.interface(complaints) {
                    global.default_interface = name;
                }
            }
            "data_use_instance" => global.data_use_instance = s.switch(complaints).unwrap_or(true),
            "vrrp_lower_prio_no_advert" => global.answer_lower = !s.switch(complaints).unwrap_or(true),
            "vrrp_higher_prio_send_advert" => global.answer_higher = s.switch(complaints).unwrap_or(true),
            "vrrp_down_timer_adverts" => {
                global.down_adverts = s.number(1..=100, complaints).map_or(3, |n| n as u32);
            }
            "vrrp_startup_delay" => {
                global.startup_delay = s.seconds(0.0, 1200.0, complaints).unwrap_or(Duration::ZERO);
            }
            "lvs_sync_daemon" => global.sync = Sync::read(s, complaints),
            "lvs_flush" => global.flush = true,
            "lvs_timeouts" => {
                for pair in s.words[1..].chunks(2) {
                    let kind = ["tcp", "tcpfin", "udp"].iter().position(|k| *k == pair[0]);
                    match (kind, pair.get(1).and_then(|n| n.parse().ok())) {
                        (Some(kind), Some(seconds)) => global.timeouts[kind] = seconds,
                        _ => complaints.warn(
                            &s.place,
                            format!(
                                "lvs_timeouts: invalid argument \"{}\" (expected tcp, tcpfin or udp, each followed by seconds)",
                                pair.join(" ")
                            ),
                        ),
                    }
                }
            }
            "script_user" => global.script_user = s.words[1..].to_vec(),
            "enable_script_security" => global.script_security = true,
            "vrrp_notify_fifo" | "lvs_notify_fifo" | "notify_fifo" => global.fifos.extend(fifo::read(s, complaints)),
            "vrrp_notify_priority_changes" => global.priority_changes = s.switch(complaints).unwrap_or(true),
            "umask" => match parse_umask(&s.words[1..].concat()) {
                Some(mask) => global.umask = Some(mask),
                None => complaints.warn(
                    &s.place,
                    "umask: invalid mask (expected e.g. 022 or IWGRP|IWOTH); ignored",
                ),
            },
            "vrrp_notify_fifo_script" | "lvs_notify_fifo_script" | "notify_fifo_script" => readers.push(s),
            "vrrp_rt_priority" => global.realtime = s.number(1..=99, complaints).map(|n| n as u8),
            "vrrp_no_swap" => global.no_swap = true,
            // hb_vrrp never pauses between announcements, so 0 is supported.
            "vrrp_garp_interval" | "vrrp_gna_interval" if s.word(0).is_some_and(|w| w.parse() == Ok(0.0)) => {}
            // Interfaces may always appear and disappear.
            "dynamic_interfaces" => {}
            // Scripts are always run by the path that is written.
            "use_symlink_paths" => {}
            "fifo_write_vrrp_states_on_reload" => global.writes_states_on_reload = true,
            "reload_check_config" => global.checks_reload = true,
            word if is_tuning(word) => {}
            word if global
                .announcing
                .read(word.strip_prefix("vrrp_").unwrap_or(""), s, complaints) => {}
            "reload_time_file" | "include_check" => complaints.not_obeyed(&s.place, word),
            word if is_not_done(word) => complaints.not_done(&s.place, word),
            word => complaints.unknown(&s.place, word, "global_defs"),
        }
    }
    for s in readers {
        fifo::add_reader(s, &mut global.fifos, complaints);
    }
}

/// Parses a number as C does, or names of bits such as `IWGRP|IWOTH`.
pub fn parse_umask(text: &str) -> Option<u32> {
    const BITS: [&str; 9] = [
        "IXOTH", "IWOTH", "IROTH", "IXGRP", "IWGRP", "IRGRP", "IXUSR", "IWUSR", "IRUSR",
    ];
    let by_name = || {
        text.split('|')
            .try_fold(0, |mask, name| Some(mask | 1 << BITS.iter().position(|b| *b == name)?))
    };
    match values::c_number(text) {
        Some((number, "")) => u32::try_from(number).ok().filter(|mask| *mask <= 0o777),
        Some(_) | None => by_name(),
    }
}

/// Whether a keyword only tunes keepalived's processes and buffers, so that ignoring it changes nothing.
fn is_tuning(word: &str) -> bool {
    let of_process = ["vrrp_", "checker_", "lvs_", "bfd_"]
        .iter()
        .find_map(|process| word.strip_prefix(process));
    let setting = of_process.is_some_and(|setting| {
        [
            "priority",
            "rt_priority",
            "no_swap",
            "cpu_affinity",
            "rlimit_rtime",
            "rlimit_rttime",
            "process_name",
        ]
        .contains(&setting)
            || setting.starts_with("rx_bufs_")
    });
    let general = [
        "max_auto_priority",
        "min_auto_priority_delay",
        "process_name",
        "process_names",
        "random_seed",
    ];
    setting || general.contains(&word) || word.trim_end_matches("_force").ends_with("_rcv_bufs")
}

fn is_not_done(word: &str) -> bool {
    NOT_DONE.contains(&word)
        || ["vrrp_garp_interval", "vrrp_gna_interval"].contains(&word)
        || word.starts_with("vmac_")
        || word.starts_with("nftables_")
}
