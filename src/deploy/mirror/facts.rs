//! The requests and replies about a mirror.

use super::contents::Contents;
use super::definition::Definition;
use ha_base::json_structs;
use ha_base::status::drbd::Replica;

json_structs! {
    /// A resource file that hb_setup has written.
    pub struct Saved {
        pub number: u64,
        pub text: String,
    }

    pub struct Order {
        pub device: String,
        pub mount: String,
        /// `None` while the nodes are examined for a new mirror.
        pub definition: Option<Definition>,
        /// The node's resource file.
        pub text: String,
        /// 0 if the copy has been made.
        pub file_system_bytes: u64,
        /// The resources that use the data, in start order.
        pub services: Vec<String>,
    }

    pub struct Storage {
        /// Why the tools, the device or the directory cannot be used.
        pub faults: Vec<String>,
        /// As printed by `uname -n`.
        pub host_name: String,
        pub is_version_9: bool,
        /// drbdadm cannot use the resource file that the node has.
        pub is_file_rejected: bool,
        /// The numbers for which the resource name, the minor and the port are all unused.
        pub free_numbers: Vec<u64>,
        pub disk: Disk,
        /// `None` for a new mirror.
        pub replica: Option<Replica>,
        pub directory: Directory,
    }

    pub struct Disk {
        pub bytes: u64,
        pub contents: Contents,
        /// The size on which the nodes have agreed, or 0.
        pub mirrored_bytes: u64,
        pub node_id: Option<u64>,
    }

    pub struct Directory {
        pub exists: bool,
        /// The mirror is mounted on it. Otherwise its files are the original ones.
        pub is_mirror: bool,
        /// There are files beneath the mount point, whether or not the mirror hides them.
        pub has_originals: bool,
        /// The directories to which such files have been moved.
        pub asides: Vec<String>,
        pub bytes: u64,
        /// Unless the mirror is mounted, these include the owners of the files that have been moved aside.
        pub owners: Vec<Owner>,
        pub usage: Usage,
        /// Links to data that would not be copied.
        pub outward_links: Vec<String>,
        /// Files whose attributes the copy would lose, each with the remedy.
        pub uncopyable: Vec<String>,
        /// The record of the original files, if they have changed since it was made.
        pub stale_record: Option<String>,
    }

    /// Where the running services keep their data, as far as their processes show it.
    pub struct Usage {
        pub is_inside: bool,
        /// The directories that would not be mirrored.
        pub outside: Vec<String>,
    }

    pub struct Owner {
        pub is_group: bool,
        pub name: String,
        /// `None` if the node has no such name.
        pub id: Option<u64>,
    }
}
