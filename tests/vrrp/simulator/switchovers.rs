//! Random sequences of switchover commands and restarts, followed by the failure of a weighted check.

use super::network::{Fault, Network, Node, Random};
use ha::base::status::vrrp::{Switch, Verb};
use ha::base::status::{Status, vrrp};
use ha::heartbeat::report::problems::problems;

/// Enough for two elections in a row.
const SETTLE: u64 = 12_000;

fn site(seed: u64) -> Network {
    let mut random = Random::new(seed);
    let count = 2 + random.below(2) as usize;
    let weight = [2, -2, 20, -60][random.below(4) as usize];
    let original = random.below(2 * count as u64) as usize;
    let nodes = (0..count).map(|n| {
        let priority = [100, 101, 110, 150][random.below(4) as usize];
        let text = format!(
            "vrrp_script check {{\nscript /check\nweight {weight}\n}}\n\
             vrrp_instance V {{\ninterface eth0\nvirtual_router_id 1\npriority {priority}\n\
             virtual_ipaddress {{\n10.0.0.99\n}}\ntrack_script {{\ncheck\n}}\n}}"
        );
        Node::new(n, &text, n != original)
    });
    let nodes = nodes.collect();
    let mut net = Network::new(random, nodes);
    (0..count).for_each(|n| net.schedule(0, Fault::Start(n)));
    run_for(&mut net, SETTLE);
    net
}

fn run_for(net: &mut Network, time: u64) {
    let end = net.now + time;
    while net.advance(end) {}
}

/// Runs a command, or one of the interruptions that come with the work on a host.
fn run_command(net: &mut Network) {
    let n = net.random.below(net.nodes.len() as u64) as usize;
    let other = (n + 1) % net.nodes.len();
    let request = |verb| Fault::Request(n, verb);
    let steps = match net.random.below(11) {
        0..=2 => vec![request(Verb::Standby)],
        3..=5 => vec![request(Verb::Takeover)],
        6 => vec![request(Verb::Failback)],
        7 => vec![request(Verb::Standby), request(Verb::Maintenance)],
        8 => vec![request(Verb::Online)],
        9 => vec![Fault::Cut(n, other), Fault::Heal(n, other)],
        _ => vec![Fault::Stop(n), Fault::Start(n)],
    };
    for step in steps {
        net.schedule(net.now, step);
        let time = 1 + net.random.below(6000);
        run_for(net, time);
    }
}

fn says_that_failover_is_off(node: &Node) -> bool {
    let status = Status {
        vrrp: Some(node.status()),
        vrrp_daemon: Some(vrrp::Daemon {
            running: true,
            ..Default::default()
        }),
        ..Status::default()
    };
    problems(&status).iter().any(|p| p.text.contains("failover is off"))
}

fn run_schedule(seed: u64) -> Result<(), String> {
    let mut net = site(seed);
    for _ in 0..1 + net.random.below(8) {
        run_command(&mut net);
    }
    run_for(&mut net, SETTLE);
    let failed = |net: &Network, what: &str| Err(format!("seed {seed}: {what}\n{}", net.trace.join("\n")));
    let available: Vec<usize> = (0..net.nodes.len())
        .filter(|n| !says_that_failover_is_off(&net.nodes[*n]))
        .collect();
    let is_held = |n: &usize| net.nodes[*n].status().iter().any(|i| i.switch == Switch::Maintenance);
    if available.iter().any(is_held) {
        return failed(&net, "the status does not mention a lasting standby");
    }
    let master = match net.masters()[..] {
        [] if available.is_empty() => return Ok(()),
        [master] => master,
        _ => return failed(&net, "there is not exactly one master"),
    };
    // The check may fail while another node is restarting.
    let other = (master + 1) % net.nodes.len();
    let restarts = net.random.below(4) == 0;
    if restarts {
        net.schedule(net.now, Fault::Stop(other));
        net.schedule(net.now + 3000, Fault::Start(other));
    }
    net.schedule(net.now, Fault::Failing(master, true));
    run_for(&mut net, 2 * SETTLE);
    let best = available.iter().map(|n| net.nodes[*n].configured_priority()).max();
    match net.masters()[..] {
        // A third node has taken over meanwhile, and nothing has failed on it.
        [one] if restarts && one != master && one != other && available.contains(&one) => Ok(()),
        [one] if Some(net.nodes[one].configured_priority()) == best && available.contains(&one) => Ok(()),
        ref masters => failed(
            &net,
            &format!("the masters are {masters:?}, and the files prefer priority {best:?}"),
        ),
    }
}

#[test]
fn after_any_commands_a_failed_check_causes_the_failover_that_the_files_describe() {
    super::run_all(run_schedule);
}

#[test]
fn a_move_holds_while_nothing_fails() {
    super::run_all(|seed| {
        let mut net = site(seed);
        for _ in 0..4 {
            let n = net.random.below(net.nodes.len() as u64) as usize;
            let verb = [Verb::Standby, Verb::Takeover][net.random.below(2) as usize];
            if net.nodes[n].status().is_empty() {
                continue;
            }
            net.schedule(net.now, Fault::Request(n, verb));
            run_for(&mut net, SETTLE);
            if net.nodes.len() == 2 && net.nodes[n].status()[0].switch == Switch::Standby {
                net.schedule(net.now, Fault::Cut(0, 1));
                net.schedule(net.now + 6000, Fault::Heal(0, 1));
            }
            run_for(&mut net, SETTLE);
            if net.masters().len() != 1 || net.nodes[n].is_master() != (verb == Verb::Takeover) {
                return Err(format!(
                    "seed {seed}: the last move was undone\n{}",
                    net.trace.join("\n")
                ));
            }
        }
        Ok(())
    });
}
