//! The virtual IPs that this node holds. An address is held from the end of its start to the end of its stop, as the
//! agents report them. Clearing a history changes nothing.

use crate::policy::record::Record;
use ha_scripts::status::{NOT_RUNNING, OK};
use std::collections::BTreeMap;
use std::net::IpAddr;

#[derive(Debug, Default)]
pub(super) struct Addresses(BTreeMap<IpAddr, String>);

impl Addresses {
    /// Each address with its resource.
    pub fn held(&self) -> &BTreeMap<IpAddr, String> {
        &self.0
    }

    pub fn remove(&mut self, rsc: &str) {
        self.0.retain(|_, holder| holder != rsc);
    }

    /// Notes the result of an operation. The address is unknown for a stop that follows a cleanup.
    pub fn note(&mut self, address: Option<IpAddr>, result: &Record) {
        // Another failure, such as a timeout, does not show that the address is gone.
        if result.operation == "stop" || result.rc == NOT_RUNNING || result.operation == "asyncmon" {
            self.remove(&result.rsc);
        } else if result.rc == OK && result.status == 0 {
            self.0.extend(address.map(|address| (address, result.rsc.clone())));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_held_until_it_is_stopped_or_found_missing() {
        let table: [(&[(&str, i32)], bool); 7] = [
            (&[("start", 0)], true),
            (&[("start", 1)], false),
            (&[("monitor", 0)], true),
            (&[("start", 0), ("monitor", 1)], true),
            (&[("start", 0), ("monitor", 7)], false),
            (&[("start", 0), ("stop", 0)], false),
            (&[("start", 0), ("stop", 1)], false),
        ];
        for (results, is_held) in table {
            let mut addresses = Addresses::default();
            for &(operation, rc) in results {
                let address = (operation != "stop").then(|| [10, 0, 0, 1].into());
                let operation = operation.to_owned();
                addresses.note(
                    address,
                    &Record {
                        operation,
                        rc,
                        ..Record::default()
                    },
                );
            }
            assert_eq!(addresses.held().len(), usize::from(is_held), "{results:?}");
        }
    }
}
