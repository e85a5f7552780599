//! Which devices fence a node, and in which order: the levels of `fencing-topology`, or else each device in turn.

use crate::agents::protocol::How;
use crate::cib::{Cib, Element, words};
use crate::policy::input::{Input, Primitive, Resource, Shape};
use crate::policy::nodes::provides_unfencing;
use crate::policy::pattern;
use ha_base::time::Duration;
use ha_scripts::agent::Agent;
use ha_scripts::fence::contract::{Parameters, by_host};
use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};

/// The default of `pcmk_reboot_retries` and similar parameters.
const TRIES: u32 = 2;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Device {
    pub rsc: String,
    pub agent: Agent,
    pub params: BTreeMap<String, String>,
}

/// A request to one device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    pub device: Device,
    pub how: How,
    /// The step only restores the power, or queries a device that the topology assigns to the node by name.
    pub may_fail: bool,
}

/// All devices of a level must succeed. If one fails, the next level is tried.
pub type Levels = VecDeque<Vec<Step>>;

impl Device {
    fn of(rsc: &str, primitive: &Primitive) -> Result<Self, String> {
        Ok(Self {
            rsc: rsc.to_owned(),
            agent: Agent::new(&primitive.class, None, &primitive.kind).map_err(|e| e.to_string())?,
            params: primitive.params.clone(),
        })
    }

    /// Whether the configuration assigns a node to the device. `None` if the device must be asked.
    fn is_for(&self, node: &str) -> Option<bool> {
        let pairs: Vec<(String, String)> = self.params.clone().into_iter().collect();
        Parameters(&pairs).is_for(node, self.agent.name.starts_with("fence_"))
    }

    fn number(&self, name: &str) -> i64 {
        self.params.get(name).and_then(|v| v.trim().parse().ok()).unwrap_or(0)
    }

    /// The timeout of one request, and the number of tries within that time.
    pub fn limits(&self, how: How, usual: Duration) -> (Duration, u32) {
        let action = if how == How::Hosts { "list" } else { how.as_str() };
        let of = |what: &str| self.params.get(&format!("pcmk_{action}_{what}"));
        let limit = of("timeout").and_then(|t| words::interval(t)).filter(|t| !t.is_zero());
        let tries = of("retries").and_then(|t| t.trim().parse().ok()).unwrap_or(TRIES);
        (limit.unwrap_or(usual), tries.max(1))
    }

    /// The delay before fencing. Two nodes that fence each other wait for different times, so that one survives.
    /// `random` is an arbitrary number.
    pub fn delay(&self, node: &str, random: u64) -> Duration {
        let get = |name: &str| self.params.get(name).map(|v| v.trim());
        let base = get("pcmk_delay_base").and_then(|base| {
            let own = by_host(base).find(|(host, _)| host.eq_ignore_ascii_case(node));
            words::interval(own.map_or(base, |(_, time)| time))
        });
        let base = base.unwrap_or_default();
        let most = get("pcmk_delay_max").and_then(words::interval).unwrap_or_default();
        let room = u64::try_from(most.saturating_sub(base).as_millis()).unwrap_or(u64::MAX);
        base + Duration::from_millis(random % room.saturating_add(1))
    }

    /// The shortest and the longest delay, including that of the agent.
    pub fn delay_range(&self, node: &str) -> (Duration, Duration) {
        let time = |name: &str| {
            self.params
                .get(name)
                .and_then(|t| words::interval(t))
                .unwrap_or_default()
        };
        let base = self.delay(node, 0);
        let of_agent = time("delay");
        (
            base.saturating_add(of_agent),
            base.max(time("pcmk_delay_max")).saturating_add(of_agent),
        )
    }
}

/// The levels that can fence this node. Configuration problems are added to `complaints`.
pub fn of(cib: &Cib, input: &Input, node: &str, how: How, complaints: &mut Vec<String>) -> Levels {
    let mut devices: Vec<Device> = Vec::new();
    // `stop-all-resources` does not disable a device.
    let is_disabled = |r: &Resource| {
        r.meta
            .get("target-role")
            .is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    };
    for rsc in input.resources.iter().filter(|r| !r.orphan && !is_disabled(r)) {
        let Shape::Primitive(primitive) = &rsc.shape else {
            continue;
        };
        if primitive.class != "stonith" || devices.iter().any(|d| d.rsc == rsc.plain) {
            continue;
        }
        match Device::of(&rsc.plain, primitive) {
            Ok(device) if device.is_for(node) != Some(false) => devices.push(device),
            Ok(_) => {}
            Err(why) => complaints.push(format!("{}: {why}", rsc.plain)),
        }
    }
    let provides = |d: &Device| input.resources[input.resource(&d.rsc)?].meta.get("provides");
    let lets_in = |d: &Device| provides(d).is_some_and(|words| provides_unfencing(words));
    if how == How::On && devices.iter().any(lets_in) {
        devices.retain(lets_in);
        return Levels::from([steps(devices, how)]);
    }
    let (configured, is_named) = configured(cib, input, node);
    if configured.is_empty() {
        devices.sort_by_key(|d| Reverse(d.number("priority")));
        return devices.into_iter().map(|d| level(vec![d], node, how, false)).collect();
    }
    let mut levels = Levels::new();
    for (index, names) in configured {
        let found: Result<Vec<Device>, &str> = names
            .iter()
            .map(|name| devices.iter().find(|d| d.rsc == *name).cloned().ok_or(&**name))
            .collect();
        match found {
            Ok(devices) => levels.push_back(level(devices, node, how, is_named)),
            Err(name) => complaints.push(format!(
                "level {index}: device {name} does not exist or cannot fence this node"
            )),
        }
    }
    levels
}

/// The steps of a level. Devices without a host list are first asked whether they control the node.
fn level(devices: Vec<Device>, node: &str, how: How, is_named: bool) -> Vec<Step> {
    let unlisted = devices.iter().filter(|d| d.is_for(node).is_none()).cloned();
    let query = |device| Step {
        device,
        how: How::Hosts,
        may_fail: is_named,
    };
    let queries: Vec<Step> = unlisted.map(query).collect();
    [queries, steps(devices, how)].concat()
}

fn step(device: Device, how: How) -> Step {
    Step {
        device,
        how,
        may_fail: false,
    }
}

/// To reboot a node with several power supplies, all must be off before any is switched on again.
fn steps(devices: Vec<Device>, how: How) -> Vec<Step> {
    if devices.len() < 2 || how != How::Reboot {
        return devices.into_iter().map(|d| step(d, how)).collect();
    }
    let on = devices.iter().cloned().map(|device| Step {
        device,
        how: How::On,
        may_fail: true,
    });
    let on: Vec<Step> = on.collect();
    devices.into_iter().map(|d| step(d, How::Off)).chain(on).collect()
}

/// The CIB's levels for a node, by index, and whether they name it. A match by name takes precedence over a pattern,
/// and a pattern over an attribute.
fn configured(cib: &Cib, input: &Input, node: &str) -> (BTreeMap<u32, Vec<String>>, bool) {
    let all: Vec<&Element> = cib
        .section("fencing-topology")
        .into_iter()
        .flat_map(|s| s.children_named("fencing-level"))
        .collect();
    let attributes = input.node(node).map(|n| &input.nodes[n].attributes);
    let by_name = |l: &Element| l.get("target").is_some_and(|t| t.eq_ignore_ascii_case(node));
    // An invalid pattern matches every node. Otherwise one of several required devices might fence the node alone.
    let by_pattern = |l: &Element| {
        let text = l.get("target-pattern");
        text.is_some_and(|text| pattern(text).map_or(true, |fits| fits(node)))
    };
    let by_attribute = |l: &Element| {
        let name = l.get("target-attribute");
        let has = name.and_then(|name| attributes?.get(name));
        has.is_some_and(|v| l.get("target-value") == Some(v))
    };
    let ways: [&dyn Fn(&Element) -> bool; 3] = [&by_name, &by_pattern, &by_attribute];
    let mut levels = BTreeMap::new();
    for way in ways {
        for level in all.iter().filter(|l| way(l)) {
            let devices = level.get("devices").unwrap_or_default();
            let devices: Vec<String> = devices
                .split(',')
                .map(|d| d.trim().to_owned())
                .filter(|d| !d.is_empty())
                .collect();
            if let Some(index) = level
                .get("index")
                .and_then(|i| i.trim().parse().ok())
                .filter(|_| !devices.is_empty())
            {
                levels.entry(index).or_insert(devices);
            }
        }
        if !levels.is_empty() {
            break;
        }
    }
    (levels, all.iter().any(|level| by_name(level)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::unpack;
    use ha_base::time::Wall;

    type Params = &'static [(&'static str, &'static str)];

    /// Devices with their parameters, and the elements of the topology.
    fn cib(devices: &[(&str, Params)], topology: &str) -> Cib {
        let devices = devices.iter().map(|(name, params)| {
            let pairs: String = params
                .iter()
                .map(|(n, v)| format!("<nvpair id='{name}-{n}' name='{n}' value='{v}'/>"))
                .collect();
            format!(
                "<primitive id='{name}' class='stonith' type='fence_x'><instance_attributes id='{name}-p'>{pairs}\
                 </instance_attributes></primitive>"
            )
        });
        let devices: String = devices.collect();
        Cib::parse(&format!(
            "<cib><configuration><crm_config/><nodes><node id='u1' uname='node1'><instance_attributes id='a'>\
             <nvpair id='a-r' name='rack' value='4'/></instance_attributes></node><node id='u2' uname='node2'/></nodes>\
             <resources>{devices}</resources><constraints/>{topology}</configuration><status/></cib>"
        ))
        .expect("a CIB")
    }

    fn shown(cib: &Cib, node: &str, how: How) -> (Vec<String>, Vec<String>) {
        let input = unpack::unpack(cib, Wall(0));
        let mut complaints = Vec::new();
        let levels = of(cib, &input, node, how, &mut complaints);
        let step = |s: &Step| format!("{} {}", s.device.rsc, s.how.as_str());
        let level = |l: &Vec<Step>| {
            l.iter()
                .filter(|s| s.how != How::Hosts)
                .map(step)
                .collect::<Vec<_>>()
                .join(", ")
        };
        (levels.iter().map(level).collect(), complaints)
    }

    #[test]
    fn all_devices_of_a_level_belong_together() {
        let devices: &[(&str, Params)] = &[
            ("psu1", &[]),
            ("psu2", &[]),
            ("ipmi", &[("pcmk_host_list", "node2")]),
            ("late", &[("priority", "-1")]),
            ("first", &[("priority", "5")]),
        ];
        let level = |target: &str, index: u32, devices: &str| {
            format!("<fencing-level id='l{index}' {target} index='{index}' devices='{devices}'/>")
        };
        let by = |target: &str| {
            let levels = level(target, 2, "psu1,psu2") + &level(target, 1, "ipmi");
            format!("<fencing-topology>{levels}</fencing-topology>")
        };
        let both = "psu1 off, psu2 off, psu1 on, psu2 on";
        #[rustfmt::skip]
        let table: &[(String, &str, How, &[&str], usize)] = &[
            (String::new(),                                 "node1", How::Reboot, &["first reboot", "psu1 reboot", "psu2 reboot", "late reboot"], 0),
            (String::new(),                                 "NODE2", How::Off,    &["first off", "psu1 off", "psu2 off", "ipmi off", "late off"], 0),
            (by("target='node2'"),                          "node2", How::Reboot, &["ipmi reboot", both], 0),
            (by("target='node2'"),                          "node2", How::Off,    &["ipmi off", "psu1 off, psu2 off"], 0),
            // A level is skipped if one of its devices cannot fence the node.
            (by("target='node1'"),                          "node1", How::Reboot, &[both], 1),
            (by("target-pattern='node.*'"),                 "node2", How::Reboot, &["ipmi reboot", both], 0),
            (by("target-pattern='node[12]'"),               "node2", How::Reboot, &["ipmi reboot", both], 0),
            (by("target-pattern='node[13]'"),               "node2", How::Off,    &["first off", "psu1 off", "psu2 off", "ipmi off", "late off"], 0),
            (by("target-pattern='node['"),                  "node2", How::Reboot, &["ipmi reboot", both], 0),
            (by("target-attribute='rack' target-value='4'"), "node1", How::Reboot, &[both], 1),
        ];
        for (topology, node, how, levels, complaints) in table {
            let (found, said) = shown(&cib(devices, topology), node, *how);
            assert_eq!(
                (&found[..], said.len()),
                (
                    &levels.iter().map(|l| (*l).to_owned()).collect::<Vec<_>>()[..],
                    *complaints
                ),
                "{topology} {node}"
            );
        }
    }

    #[test]
    fn devices_have_delays_and_limits() {
        let device = |params: &[(&str, &str)]| Device {
            rsc: "d".to_owned(),
            agent: Agent::new("stonith", None, "fence_x").expect("an agent"),
            params: params.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect(),
        };
        let ms = Duration::from_millis;
        #[rustfmt::skip]
        let delays: &[(Params, u64, Duration)] = &[
            (&[],                                                               7, ms(0)),
            (&[("pcmk_delay_base", "5s")],                                      7, ms(5000)),
            (&[("pcmk_delay_base", "node2:9s;node1:2s")],                       7, ms(2000)),
            (&[("pcmk_delay_max", "10s")],                                   4321, ms(4321)),
            (&[("pcmk_delay_base", "2s"), ("pcmk_delay_max", "3s")],         1500, ms(2000 + 1500 % 1001)),
        ];
        for (params, random, delay) in delays {
            assert_eq!(device(params).delay("node1", *random), *delay, "{params:?}");
        }
        let limited = device(&[("pcmk_off_timeout", "90s"), ("pcmk_off_retries", "4")]);
        assert_eq!(limited.limits(How::Off, ms(60_000)), (ms(90_000), 4));
        assert_eq!(limited.limits(How::Reboot, ms(60_000)), (ms(60_000), TRIES));
    }
}
