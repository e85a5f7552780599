//! The `IPaddr` resource script, also installed as `IPaddr2` and `IPv6addr`.
//!
//! It has two calling conventions: `IPaddr SPEC ACTION` for haresources, and `IPaddr ACTION` with parameters in the
//! environment for OCF. The actions are the same. A haresources caller reads the result from the output, and an OCF
//! caller from the exit status.

use super::hold::{add_in, remove_in};
use super::lease_filter::LeaseFilter;
use super::place::find_place;
use super::spec::BadSpec;
use super::{Error, Held, Spec, Survey, announce, as_listed, sockets};
use ha_sys::netlink::Netlink;
use ha_sys::patience::Patience;
use std::io::{self, Write};
use std::time::Duration;

const DONE: u8 = 0;
const FAILED: u8 = 1;
const NOT_IMPLEMENTED: u8 = 3;
const NOT_PERMITTED: u8 = 4;
/// The meaning of that number for `status`.
const UNKNOWN: u8 = 4;
const NOT_CONFIGURED: u8 = 6;
const NOT_RUNNING: u8 = 7;

const STOPPED: &str = "INFO:  Resource is stopped\n";

/// The environment variable that gives resource scripts the address lease, in seconds.
pub const LEASE_SECONDS: &str = "HA_VIP_LEASE";
/// The master sets this variable when it restores a lost address. An interface that is down then stays down.
pub const RESTORATION: &str = "HA_VIP_RESTORATION";

pub const USAGE: &str = "\
Usage: IPaddr IP[/MASK[/INTERFACE[/BROADCAST]]] ACTION
       IPaddr ADDRESS[/PREFIX[/INTERFACE]] ACTION
       IPaddr ACTION

Add or remove a virtual IP address, and announce it to the network. Omitted
values are taken from the routing table. IPaddr2 and IPv6addr are other names
for this program.

ACTION is start, stop, status, monitor, validate-all, meta-data or usage.
Without an address, the OCF parameters ip (or ipv6addr), cidr_netmask, nic,
broadcast and iflabel are read from OCF_RESKEY_* variables.

Options:
  -h, --help     Print help
      --version  Print version
";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    Start,
    Stop,
    Status,
    Monitor,
    Validate,
}

impl Action {
    fn from_word(word: &str) -> Option<Self> {
        Some(match word {
            "start" => Self::Start,
            "stop" => Self::Stop,
            "status" => Self::Status,
            "monitor" => Self::Monitor,
            "validate-all" => Self::Validate,
            _ => return None,
        })
    }
}

/// Announces an address. Returns false if the interface has no neighbours to notify.
type Announce<'a> = &'a mut dyn FnMut(&Held) -> io::Result<bool>;

/// One invocation of the program.
pub struct Agent<'a> {
    /// The name under which the program was invoked.
    pub name: &'a str,
    pub env: &'a dyn Fn(&str) -> Option<String>,
    pub out: &'a mut dyn Write,
    pub err: &'a mut dyn Write,
}

impl std::fmt::Debug for Agent<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Agent")
            .field("name", &self.name)
            .finish_non_exhaustive()
    }
}

impl Agent<'_> {
    /// Runs the program and returns its exit status.
    pub fn run(&mut self, args: &[String]) -> u8 {
        let words: Vec<&str> = args.iter().map(String::as_str).collect();
        match words[..] {
            ["usage" | "--help" | "-h"] | [_, "usage"] => self.print(USAGE),
            ["meta-data"] | [_, "meta-data"] => {
                let text = meta_data(self.name);
                self.print(&text)
            }
            _ => match self.asked(args) {
                Ok((spec, action)) => self.act(&spec, action),
                Err((sentence, code)) => {
                    // These arguments can never have been started. Report "stopped", or a failing stop would block the
                    // group.
                    if words.last() == Some(&"status") {
                        self.print(STOPPED);
                    }
                    self.fail(&sentence, code)
                }
            },
        }
    }

    /// Parses the arguments and environment. The error is a message and an exit status.
    pub fn asked(&self, args: &[String]) -> Result<(Spec, Action), (String, u8)> {
        let wrong = |what: String, code| Err((format!("{what}; see {} --help", self.name), code));
        match args {
            // As in heartbeat 3.0.6, all argument errors exit with status 1.
            [spec, word] => match Action::from_word(word) {
                Some(action) => Ok((spec.parse().map_err(|e| (bad(&e), FAILED))?, action)),
                None => wrong(format!("{word}: unknown action"), FAILED),
            },
            [word] => match Action::from_word(word) {
                Some(action) => Ok((self.parameters().map_err(|why| (why, NOT_CONFIGURED))?, action)),
                None if word.contains(['.', ':', '/']) => wrong(format!("{word}: not an action"), FAILED),
                None => wrong(format!("{word}: not an action"), NOT_IMPLEMENTED),
            },
            _ => wrong(format!("expected 1 or 2 arguments, got {}", args.len()), FAILED),
        }
    }

    fn parameters(&self) -> Result<Spec, String> {
        let get = |name: &str| (self.env)(&format!("OCF_RESKEY_{name}")).filter(|v| !v.is_empty());
        let ip = get("ip").or_else(|| get("ipv6addr"));
        let ip = ip.ok_or("OCF_RESKEY_ip is not set; set it to the address, or run IPaddr IP ACTION")?;
        let part = |name: &str| get(name).unwrap_or_default();
        // IPv6addr takes "ADDRESS/PREFIX" in one parameter.
        let (ip, prefix) = ip.split_once('/').unwrap_or((&ip, ""));
        let mask = get("cidr_netmask").unwrap_or_else(|| prefix.to_owned());
        let mut spec = Spec::from_parts(ip, &mask, &part("nic"), &part("broadcast")).map_err(|e| bad(&e))?;
        spec.label = get("iflabel").or(spec.label);
        Ok(spec)
    }

    fn act(&mut self, spec: &Spec, action: Action) -> u8 {
        let mut tell = |held: &Held| announce::start(held.link.index, spec.ip);
        let mut attempt = || self.attempt(&mut Survey::new(&mut Netlink::open()?), spec, action, &mut tell);
        let result = match action {
            // Repeating a start would only delay the failover.
            Action::Start | Action::Validate => attempt(),
            Action::Stop | Action::Status | Action::Monitor => Patience::from_environment()
                .ask(|_| match attempt() {
                    Err(e @ Error::Kernel(_)) if !e.is_permission() => Err(e),
                    answer => Ok(answer),
                })
                .flatten(),
        };
        let code = self.exit_status(action, result);
        self.leave_lease_filter(spec, action, code);
        code
    }

    /// Removes an address from the lease filter after it has been added or removed outside the master.
    pub fn leave_lease_filter(&mut self, spec: &Spec, action: Action, code: u8) {
        if code == DONE
            && matches!(action, Action::Start | Action::Stop)
            && let Some(Err(e)) = LeaseFilter::found().map(|lease_filter| lease_filter.release(&[spec.ip]))
        {
            self.complain(&format!(
                "{} may remain blocked by nf_tables for a few seconds: {e}",
                spec.ip
            ));
        }
    }

    pub(super) fn act_with(&mut self, survey: &mut Survey<'_>, spec: &Spec, action: Action, tell: Announce<'_>) -> u8 {
        let result = self.attempt(survey, spec, action, tell);
        self.exit_status(action, result)
    }

    fn attempt(
        &mut self,
        survey: &mut Survey<'_>,
        spec: &Spec,
        action: Action,
        tell: Announce<'_>,
    ) -> Result<u8, Error> {
        match action {
            Action::Start => self.start(survey, spec, tell),
            Action::Stop => self.stop(survey, spec),
            Action::Status => self.status(survey, spec),
            Action::Monitor => self.monitor(survey, spec),
            Action::Validate => validate(survey, spec),
        }
    }

    fn exit_status(&mut self, action: Action, result: Result<u8, Error>) -> u8 {
        match result {
            Ok(code) => code,
            Err(e) if action == Action::Status => self.fail(&format!("state unknown: {e}"), UNKNOWN),
            Err(e) if e.is_permission() => self.fail(&format!("{e}; root privileges are required"), NOT_PERMITTED),
            Err(e) => self.fail(&e.to_string(), FAILED),
        }
    }

    fn start(&mut self, survey: &mut Survey<'_>, spec: &Spec, tell: Announce<'_>) -> Result<u8, Error> {
        survey.lock();
        let lease = self.lease(survey, spec)?;
        let added = add_in(survey, spec, lease)?;
        for warning in &added.warnings {
            self.complain(warning);
        }
        let link = &added.held.link;
        if added.fresh && !link.is_up() && (self.env)(RESTORATION).is_none() {
            survey.netlink.set_up(link.index)?;
            self.complain(&format!("{}: {} was down; brought it up", spec.ip, link.name));
        }
        // A failed announcement is not fatal: the address works, and neighbours update their caches on expiry.
        let announced = match tell(&added.held) {
            Ok(false) => "",
            Ok(true) if spec.ip.is_ipv4() => ", announced by gratuitous ARP",
            Ok(true) => ", announced by neighbour advertisements",
            Err(e) => {
                let sentence = format!(
                    "{} was added, but could not be announced on {}: {e}",
                    spec.ip, added.held.link.name
                );
                self.complain(&sentence);
                ""
            }
        };
        let verb = if added.fresh {
            "Set"
        } else {
            "Already present, announced again:"
        };
        Ok(self.print(&format!("INFO:  {verb} {}{announced}\n", describe(&added.held))))
    }

    /// Returns the lease that heartbeat requested, or `None` for a manual invocation. An existing permanent address
    /// stays permanent, because heartbeat did not add it.
    fn lease(&mut self, survey: &mut Survey<'_>, spec: &Spec) -> Result<Option<Duration>, Error> {
        let seconds = (self.env)(LEASE_SECONDS).and_then(|text| text.parse().ok());
        let Some(lease) = seconds.filter(|s| *s > 0).map(Duration::from_secs) else {
            return Ok(None);
        };
        match survey.find(spec)? {
            Some(held) if held.address.valid.is_none() => {
                let sentence = format!(
                    "{} already exists as a permanent address, so it has no lease and will remain if heartbeat is \
                     killed",
                    spec.ip
                );
                self.complain(&sentence);
                Ok(None)
            }
            Some(_) | None => Ok(Some(lease)),
        }
    }

    fn stop(&mut self, survey: &mut Survey<'_>, spec: &Spec) -> Result<u8, Error> {
        let mut text = String::new();
        if !survey.idle.contains(&spec.ip) && survey.find(spec)?.is_some() {
            match sockets::reset(spec.ip) {
                Ok(0) => {}
                Ok(n) => text = format!("INFO:  TCP connections of {} reset: {n}\n", spec.ip),
                // Remove the address anyway.
                Err(e) => self.complain(&format!("{}: cannot reset its TCP connections: {e}", spec.ip)),
            }
        }
        let removed = remove_in(survey, spec)?;
        text.extend(removed.iter().map(|h| format!("INFO:  Removed {}\n", describe(h))));
        Ok(self.print(&text))
    }

    /// haresources callers check the output: "OK" or "running" (but not "not running") means that the resource is
    /// active.
    fn status(&mut self, survey: &mut Survey<'_>, spec: &Spec) -> Result<u8, Error> {
        Ok(match survey.find(spec)? {
            Some(held) => self.print(&format!("INFO:  Running OK: {}\n", describe(&held))),
            None => {
                self.print(STOPPED);
                NOT_RUNNING
            }
        })
    }

    /// Like `status`, but also fails if the interface is administratively down.
    fn monitor(&mut self, survey: &mut Survey<'_>, spec: &Spec) -> Result<u8, Error> {
        match survey.find(spec)? {
            Some(held) if !held.link.is_up() => {
                let sentence = format!("{} is on {}, which is down", spec.ip, held.link.name);
                Ok(self.fail(&sentence, FAILED))
            }
            Some(_) => self.status(survey, spec),
            None => Ok(NOT_RUNNING),
        }
    }

    /// Ignores write errors, because the caller may have closed the pipe.
    fn print(&mut self, text: &str) -> u8 {
        let _ = self.out.write_all(text.as_bytes()).and_then(|()| self.out.flush());
        DONE
    }

    fn complain(&mut self, sentence: &str) {
        let _: io::Result<()> = writeln!(self.err, "{}: {sentence}", self.name);
    }

    fn fail(&mut self, sentence: &str, code: u8) -> u8 {
        self.complain(sentence);
        code
    }
}

/// Checks that the address could be placed on an interface, without changing anything.
fn validate(survey: &mut Survey<'_>, spec: &Spec) -> Result<u8, Error> {
    let (links, routes) = survey.links_and_routes(spec)?;
    find_place(&as_listed(spec, links), links, routes).map_err(Error::NoPlace)?;
    Ok(DONE)
}

fn bad(e: &BadSpec) -> String {
    e.to_string()
}

fn describe(held: &Held) -> String {
    let address = &held.address;
    let mut text = format!("{}/{} on {}", address.ip, address.prefix, held.link.name);
    if let Some(label) = address.label.as_ref().filter(|l| **l != held.link.name) {
        text.push_str(&format!(" as {label}"));
    }
    text
}

/// Returns the OCF metadata.
fn meta_data(name: &str) -> String {
    let parameter = |name: &str, required: bool, kind: &str, short: &str, long: &str| {
        format!(
            "<parameter name=\"{name}\" unique=\"0\" required=\"{}\">\n<longdesc lang=\"en\">{long}</longdesc>\n\
             <shortdesc lang=\"en\">{short}</shortdesc>\n<content type=\"{kind}\"/>\n</parameter>\n",
            u8::from(required)
        )
    };
    let parameters: String = [
        parameter(
            "ip",
            true,
            "string",
            "Virtual IP address",
            "The IPv4 or IPv6 address that moves between the nodes.",
        ),
        parameter(
            "cidr_netmask",
            false,
            "string",
            "Mask",
            "A prefix length (24) or, for IPv4, a dotted netmask (255.255.255.0). The default is taken from the routing table.",
        ),
        parameter(
            "nic",
            false,
            "string",
            "Interface",
            "The interface, without an alias number. The default is the interface of the best route to the address.",
        ),
        parameter(
            "broadcast",
            false,
            "string",
            "Broadcast address",
            "The broadcast address (IPv4 only). The default is calculated from the netmask.",
        ),
        parameter(
            "iflabel",
            false,
            "string",
            "Label",
            "The part after the colon in the label of an IPv4 address. The default is the first unused number.",
        ),
    ]
    .concat();
    let actions: String = [
        ("start", 20),
        ("stop", 20),
        ("status", 20),
        ("monitor", 20),
        ("validate-all", 20),
        ("meta-data", 5),
    ]
    .map(|(action, seconds)| {
        let interval = if action == "monitor" { " interval=\"10s\"" } else { "" };
        format!("<action name=\"{action}\" timeout=\"{seconds}s\"{interval}/>\n")
    })
    .concat();
    format!(
        "<?xml version=\"1.0\"?>\n<!DOCTYPE resource-agent SYSTEM \"ra-api-1.dtd\">\n<resource-agent name=\"{name}\" \
         version=\"1.0\">\n<version>1.0</version>\n<longdesc lang=\"en\">Adds an address to an interface of this \
         node, with a label that ifconfig shows, and announces it with gratuitous ARP or IPv6 neighbour \
         advertisements.</longdesc>\n<shortdesc lang=\"en\">Virtual IP \
         address</shortdesc>\n<parameters>\n{parameters}</parameters>\n<actions>\n{actions}</actions>\n</resource-agent>\n"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(args: &[&str], env: &[(&str, &str)]) -> (u8, String, String) {
        let (mut out, mut err) = (Vec::new(), Vec::new());
        let env = |name: &str| env.iter().find(|(n, _)| *n == name).map(|(_, v)| (*v).to_owned());
        let args: Vec<String> = args.iter().map(|a| (*a).to_owned()).collect();
        let code = Agent {
            name: "IPaddr",
            env: &env,
            out: &mut out,
            err: &mut err,
        }
        .run(&args);
        let text = |bytes| String::from_utf8(bytes).expect("we print UTF-8");
        (code, text(out), text(err))
    }

    type Words<'a> = &'a [&'a str];
    type Pairs<'a> = &'a [(&'a str, &'a str)];

    /// Only cases that touch no interface: none of these addresses is present on this machine.
    #[test]
    fn arguments_and_exit_statuses() {
        const IP: &str = "198.51.100.77";
        #[rustfmt::skip]
        let table: [(Words<'_>, Pairs<'_>, u8, &str, &str); 14] = [
            (&[],                       &[], 1, "", "IPaddr: expected 1 or 2 arguments, got 0; see IPaddr --help\n"),
            (&[IP],                     &[], 1, "", "IPaddr: 198.51.100.77: not an action; see IPaddr --help\n"),
            (&[IP, "x", "start"],       &[], 1, "", "IPaddr: expected 1 or 2 arguments, got 3; see IPaddr --help\n"),
            (&[IP, "jump"],             &[], 1, "", "IPaddr: jump: unknown action; see IPaddr --help\n"),
            (&["web", "start"],         &[], 1, "", "IPaddr: \"web\" is not an IP address\n"),
            (&["web", "status"],        &[], 1, STOPPED, "IPaddr: \"web\" is not an IP address\n"),
            (&[IP, "24", "status"],     &[], 1, STOPPED, "IPaddr: expected 1 or 2 arguments, got 3; see IPaddr --help\n"),
            (&[IP, "status"],           &[], 7, STOPPED, ""),
            (&[IP, "monitor"],          &[], 7, "", ""),
            (&[IP, "stop"],             &[], 0, "", ""),
            (&["promote"],              &[], 3, "", "IPaddr: promote: not an action; see IPaddr --help\n"),
            (&["monitor"],              &[], 6, "",
                "IPaddr: OCF_RESKEY_ip is not set; set it to the address, or run IPaddr IP ACTION\n"),
            (&["monitor"],              &[("OCF_RESKEY_ip", IP), ("OCF_RESKEY_cidr_netmask", "24")], 7, "", ""),
            (&["status"],               &[("OCF_RESKEY_ipv6addr", "2001:db8:77::77/64")], 7, STOPPED, ""),
        ];
        for (args, env, code, out, err) in table {
            assert_eq!(
                run(args, env),
                (code, out.to_owned(), err.to_owned()),
                "{args:?} {env:?}"
            );
        }
        assert!(!STOPPED.contains("running") && !STOPPED.contains("OK"));
    }

    #[test]
    fn meta_data_names_all_parameters_the_program_reads() {
        let (code, out, _) = run(&["meta-data"], &[]);
        assert_eq!(code, 0);
        for name in ["ip", "cidr_netmask", "nic", "broadcast", "iflabel"] {
            assert!(out.contains(&format!("<parameter name=\"{name}\"")), "{name}");
        }
        assert_eq!(out.matches("<parameter ").count(), out.matches("</parameter>").count());
        assert_eq!(run(&["--help"], &[]).1, USAGE);
    }
}
