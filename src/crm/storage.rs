//! Reads the settings of this host that matter to a cluster file system. This can block on a disk or a name server.

use ha_base::json::Json;
use ha_base::msg::request::{self, field};
use ha_base::paths;
use ha_base::status::NodeKind;
use ha_base::time::Duration;
use ha_crm_model::status::view::View;
use ha_crm_model::storage::corosync::Corosync;
use ha_crm_model::storage::hazards::{self, Heartbeat, Host};
use ha_ipc::client::Client;
use std::net::{IpAddr, ToSocketAddrs};
use std::path::Path;
use std::{fs, io};

const ANSWER_WITHIN: Duration = Duration::from_secs(10);
const LONGEST_FILE: u64 = 1 << 20;

/// Returns `None` if heartbeat cannot be queried.
pub fn heartbeat() -> Option<Heartbeat> {
    let answer = Client::connect(ANSWER_WITHIN)
        .ok()?
        .ask_one(&request::of(request::GETSTATUS))
        .ok()?;
    let status = Json::parse(answer.get(field::JSON)?).ok()?;
    let (nodes, quorum) = (status.get("nodes").items().iter(), status.get("quorum"));
    let members = nodes.filter(|node| node.get("kind").text() == NodeKind::Normal.as_str());
    let time = |ms: &Json| Duration::from_millis(ms.number());
    Some(Heartbeat {
        nodes: members.map(|node| node.get("name").text().to_owned()).collect(),
        deadtime: time(status.get("deadtime_ms")),
        quorum_delay: quorum
            .get("enforced")
            .is_true()
            .then(|| time(quorum.get("fencing_delay_ms"))),
    })
}

pub fn has_address(node: &str, address: IpAddr) -> bool {
    (node, 0)
        .to_socket_addrs()
        .is_ok_and(|mut all| all.any(|one| one.ip() == address))
}

fn read(path: &Path) -> io::Result<String> {
    let file = fs::metadata(path)?;
    if !file.is_file() || file.len() > LONGEST_FILE {
        return Err(io::Error::other("not a regular file of at most 1 MiB"));
    }
    Ok(ha_conf::saved::decode(&fs::read(path)?))
}

fn corosync(path: &Path, nodes: &[String]) -> Result<Corosync, String> {
    let name = path.display();
    let text = read(path).map_err(|e| format!("cannot read {name}: {e}"))?;
    let mut corosync = Corosync::from_conf(&text).map_err(|(line, why)| format!("{name}:{line}: {why}"))?;
    corosync.match_names(nodes, &has_address);
    Ok(corosync)
}

/// Returns `None` if heartbeat cannot be queried.
pub fn host() -> Option<Host> {
    let (heartbeat, config) = (heartbeat()?, paths::config());
    let etc = config.parent()?;
    let o2cb = Some(etc.join("sysconfig/o2cb")).filter(|path| path.exists());
    let o2cb = o2cb.unwrap_or(etc.join("default/o2cb"));
    let units = etc.join("systemd/system");
    let is_masked = fs::read_link(units.join("dlm.service")).is_ok_and(|target| target == Path::new("/dev/null"));
    Some(Host {
        corosync: corosync(&etc.join("corosync/corosync.conf"), &heartbeat.nodes),
        dlm_conf: read(&etc.join("dlm/dlm.conf")).unwrap_or_default(),
        is_dlm_started_at_boot: units.join("multi-user.target.wants/dlm.service").exists() && !is_masked,
        helper: paths::lib().join("dlm_stonith").display().to_string(),
        o2cb: (o2cb.display().to_string(), read(&o2cb).unwrap_or_default()),
        heartbeat,
    })
}

/// The dangerous settings of a configuration on this host, as printable lines.
pub fn warnings(view: &View<'_>) -> Vec<String> {
    let host = hazards::needs_lock_manager(view).then(host).flatten();
    let all = hazards::hazards(view, host.as_ref());
    all.iter().map(|text| ha_base::text::line(text).into_owned()).collect()
}
