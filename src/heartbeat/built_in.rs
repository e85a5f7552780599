//! The resources that the daemon runs and watches without a script.

use crate::groups::group::is_address_script;
use ha_address::Spec;
use ha_address::resident::Resident;
use ha_base::paths;
use ha_conf::ResourceSpec;

/// The address of a resource whose script is our own `IPaddr`. Invalid arguments are left to that program, which reports them.
pub fn address(resident: &Resident, resource: &ResourceSpec) -> Option<Spec> {
    let [address] = &resource.args[..] else { return None };
    if !is_address_script(resource) || !resident.stands_for(&paths::resource_d().join(&resource.script)) {
        return None;
    }
    address.parse().ok()
}
