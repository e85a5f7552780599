//! The sets of heartbeat 3.0.6: `none`, `local` (groups that prefer this node), `foreign` (all others), `all`.

use ha_base::msg::{Message, fields};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Set {
    pub local: bool,
    pub foreign: bool,
}

ha_base::record!(for struct Set { local, foreign });

impl Set {
    pub const NONE: Self = Self {
        local: false,
        foreign: false,
    };
    pub const LOCAL: Self = Self {
        local: true,
        foreign: false,
    };
    pub const FOREIGN: Self = Self {
        local: false,
        foreign: true,
    };
    pub const ALL: Self = Self {
        local: true,
        foreign: true,
    };

    pub fn as_str(self) -> &'static str {
        match (self.local, self.foreign) {
            (false, false) => "none",
            (true, false) => "local",
            (false, true) => "foreign",
            (true, true) => "all",
        }
    }

    /// Parses a set name. The command line also accepts `failback` for `foreign`.
    pub fn parse(word: &str) -> Option<Self> {
        match word {
            "none" => Some(Self::NONE),
            "local" => Some(Self::LOCAL),
            "foreign" | "failback" => Some(Self::FOREIGN),
            "all" => Some(Self::ALL),
            _ => None,
        }
    }

    /// The set that a request names. The default is `all`.
    pub fn of_message(message: &Message) -> Option<Self> {
        message.get(fields::RSC_HOLD).map_or(Some(Self::ALL), Self::parse)
    }

    /// The same for `hb_takeover`, where `failback` means the requester's own groups.
    pub fn of_takeover(message: &Message) -> Option<Self> {
        match message.get(fields::RSC_HOLD) {
            Some("failback") => Some(Self::LOCAL),
            _ => Self::of_message(message),
        }
    }

    /// The same groups, as seen from the peer in a two-node cluster.
    #[must_use]
    pub fn mirrored(self) -> Self {
        Self {
            local: self.foreign,
            foreign: self.local,
        }
    }

    #[must_use]
    pub fn with(self, other: Self) -> Self {
        Self {
            local: self.local || other.local,
            foreign: self.foreign || other.foreign,
        }
    }

    #[must_use]
    pub fn without(self, other: Self) -> Self {
        Self {
            local: self.local && !other.local,
            foreign: self.foreign && !other.foreign,
        }
    }

    /// Whether a group belongs to the set, given whether it prefers the node whose set this is.
    pub fn holds(self, preferred_here: bool) -> bool {
        if preferred_here { self.local } else { self.foreign }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_and_mirrors() {
        for set in [Set::NONE, Set::LOCAL, Set::FOREIGN, Set::ALL] {
            assert_eq!(Set::parse(set.as_str()), Some(set));
            assert_eq!(set.mirrored().mirrored(), set);
        }
        assert_eq!(Set::parse("failback"), Some(Set::FOREIGN));
        assert_eq!(Set::parse("both"), None);
        assert_eq!(Set::LOCAL.mirrored(), Set::FOREIGN);
    }

    #[test]
    fn unions_and_differences() {
        for (set, other, with, without) in [
            (Set::LOCAL, Set::FOREIGN, Set::ALL, Set::LOCAL),
            (Set::ALL, Set::LOCAL, Set::ALL, Set::FOREIGN),
            (Set::FOREIGN, Set::ALL, Set::ALL, Set::NONE),
            (Set::NONE, Set::LOCAL, Set::LOCAL, Set::NONE),
        ] {
            assert_eq!((set.with(other), set.without(other)), (with, without));
        }
    }
}
