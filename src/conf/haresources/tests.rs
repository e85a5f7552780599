use super::*;
use crate::Severity;
use proptest::prelude::*;

fn read(text: &str) -> Parsed<Haresources> {
    let nodes = ["n1".parse().unwrap(), "n2".parse().unwrap()];
    parse(Path::new("haresources"), text, &nodes)
}

fn groups(text: &str) -> Vec<String> {
    let parsed = read(text);
    let complaints = parsed.complaints;
    let all = parsed.value.unwrap_or_else(|| panic!("{text:?}: {complaints:?}"));
    all.groups
        .iter()
        .map(|g| format!("{}: {}", g.line, g.canonical()))
        .collect()
}

#[test]
fn only_a_cluster_file_system_may_be_in_a_group_on_each_node() {
    for (kind, warnings) in [
        ("ocfs2", 0),
        ("gfs2", 0),
        ("ext4", 1),
        ("gfs2::lockproto=lock_nolock", 1),
    ] {
        for mount in [
            "Filesystem::/dev/sdb::/srv::",
            "OCF::Filesystem::device=/dev/sdb::directory=/srv::fstype=",
        ] {
            let complaints = read(&format!("n1 a {mount}{kind}\nn2 b {mount}{kind}\n")).complaints;
            assert_eq!(complaints.len(), warnings, "{complaints:?}");
        }
    }
}

#[test]
fn lines_comments_and_continuations() {
    #[rustfmt::skip]
    let table: [(&str, &[&str], usize); 12] = [
        // text                                          groups                          warnings
        ("n1 10.0.0.1 httpd # web\n",                    &["1: n1 10.0.0.1 httpd"],      0),
        ("# a\n\n \tN1\t10.0.0.1   httpd\r\n",           &["3: n1 10.0.0.1 httpd"],      0),
        ("n1 10.0.0.1 \\\n  httpd \\\n\ttomcat\nn2 x\n", &["1: n1 10.0.0.1 httpd tomcat", "4: n2 x"], 0),
        ("n1 10.0.0.1 ht\\\ntpd tomcat\n",               &["1: n1 10.0.0.1 httpd tomcat"], 0),
        ("n1 a\\\n b\n",                                 &["1: n1 a b"],                 0),
        ("n1 a \\\n b # text\nn2 c\n",                   &["1: n1 a b", "3: n2 c"],      1),
        ("n1 a \\\n# text\nn2 c\n",                      &["1: n1 a", "3: n2 c"],        1),
        ("n1 a # text \\\nn2 c\n",                       &["1: n1 a", "2: n2 c"],        1),
        ("n1 a \\",                                      &["1: n1 a"],                   1),
        ("n1 a\\",                                       &["1: n1 a"],                   1),
        ("",                                             &[],                            1),
        ("n1\nn2 c\n",                                   &["2: n2 c"],                   1),
    ];
    for (text, expected, warnings) in table {
        assert_eq!(groups(text), expected, "{text:?}");
        assert_eq!(
            read(text).complaints.len(),
            warnings,
            "{text:?}: {:?}",
            read(text).complaints
        );
    }
}

#[test]
fn scripts_and_arguments() {
    #[rustfmt::skip]
    let table: [(&str, &str, &[&str]); 11] = [
        ("192.168.8.240/19/eth0/192.168.31.251",     "IPaddr",     &["192.168.8.240/19/eth0/192.168.31.251"]),
        ("IPaddr::10.0.0.1/24",                      "IPaddr",     &["10.0.0.1/24"]),
        ("Filesystem::/dev/sda1::/data::ext3",       "Filesystem", &["/dev/sda1", "/data", "ext3"]),
        ("httpd",                                    "httpd",      &[]),
        ("1.2.3-web",                                "1.2.3-web",  &[]),
        ("tomcat::a::b",                             "tomcat",     &["a", "b"]),
        ("tomcat::",                                 "tomcat",     &[]),
        ("tomcat::a::::b::",                         "tomcat",     &["a", "b"]),
        ("IPaddr::10.0.0.1/24/eth0::",               "IPaddr",     &["10.0.0.1/24/eth0"]),
        ("OCF::IPaddr2::ip=fd00::",                  "OCF",        &["IPaddr2", "ip=fd00", ""]),
        ("tomcat::1::2",                             "tomcat",     &["1", "2"]),
    ];
    for (word, script, args) in table {
        let spec = resource(word).unwrap();
        assert_eq!((spec.script.as_str(), spec.name.as_str()), (script, word));
        assert_eq!(spec.args, args, "{word}");
    }
}

#[test]
fn addresses() {
    #[rustfmt::skip]
    let table = [
        ("10.0.0.1", true), ("10.0.0.1/24", true), ("10.0.0.1/255.255.255.0", true), ("10.0.0.1/0", true),
        ("10.0.0.1/32", true), ("10.0.0.1/255.255.255.255", true), ("10.0.0.1/0.0.0.0", true),
        ("10.0.0.1/33", false), ("10.0.0.1/255.0.255.0", false), ("10.0.0.1/", true), ("10.0.0.1/24/eth0/", true),
        ("10.0.0.1/24/eth0:5", true), ("10.0.0.1/24/10.0.0.255", true), ("10.0.0.1/24/eth0/10.0.0.255", true),
        ("10.0.0.1/24//10.0.0.255", true), ("10.0.0.1/24/eth0/x", false), ("10.0.0.1/24/10.0.0.256", false),
        ("10.0.0.1/24/eth0/10.0.0.255/x", true), ("10.0.0.300", false), ("10.0.0.1.5", false),
    ];
    for (word, good) in table {
        assert_eq!(resource(word).is_ok(), good, "{word}: {:?}", resource(word));
    }
    assert!(resource("IPaddr").is_err());
}

#[test]
fn every_error_has_its_line() {
    #[rustfmt::skip]
    let table = [
        ("n1 a\nn9 b\n",                   2, Severity::Error,   "n9 is not a node in ha.cf (configured nodes: n1, n2)"),
        ("10.0.0.1 httpd\n",               1, Severity::Error,   "first word of a line is the node"),
        ("n1 a\nn2 a\n",                   2, Severity::Error,   "names the group on line 1"),
        ("n1 a b\nn2 b\n",                 1, Severity::Error,   "b names the group on line 2"),
        ("n1 a x\nn2 b x\n",               2, Severity::Warning, "x also appears on line 1"),
        ("n1 a x x\n",                     1, Severity::Warning, "twice"),
        ("n1 a \\ \nn2 b\n",               1, Severity::Error,   "must be its last character"),
        ("n1 a \\ # x\n",                  1, Severity::Error,   "must be its last character"),
        ("n1 10.0.0,102\n",                1, Severity::Error,   "not an IPv4 address"),
        ("n1 10.0.102/24\n",               1, Severity::Error,   "not an IPv4 address"),
        ("n1 a \\\n 10.0.0.256\n",         2, Severity::Error,   "not an IPv4 address"),
        ("node2\u{200b} a\n",               1, Severity::Error,   "node2\\u{200b} is not a node in ha.cf"),
        ("n1 site/../../httpd\n",          1, Severity::Error,   "is outside resource.d and init.d"),
        ("n1 /etc/init.d/httpd\n",         1, Severity::Error,   "(`httpd`)"),
        ("n1 OCF\n",                     1, Severity::Error,   "use OCF::AGENT::NAME=VALUE"),
        ("n1 OCF::IPaddr2::a::b=1\n",    1, Severity::Error,   "\"a\" is not a parameter"),
        ("n1 IPv6addr::2001:db8::1/64\n", 1, Severity::Error,   "use IPv6addr::2001:db8:0:0:0:0:0:1"),
        ("n1 IPv6addr::2001:db8::1/64/eth0\n", 1, Severity::Error, "use IPv6addr::2001:db8:0:0:0:0:0:1/64/eth0"),
        ("n1 2001:db8::10\n",              1, Severity::Error,   "use `IPv6addr::2001:db8:0:0:0:0:0:10`"),
        ("n1 a\nb::c d\n",                2, Severity::Error,   "to continue a group, end the previous line with `\\`"),
        ("n1 IPaddr2:10.0.0.1/24\n",       1, Severity::Error,   "as in `IPaddr2::10.0.0.1/24`"),
        ("n1 １０.0.0.1/24\n",              1, Severity::Error,   "full-width characters; use `10.0.0.1/24`"),
        ("n1 IPaddr：：10.0.0.1\n",        1, Severity::Error,   "full-width characters; use `IPaddr::10.0.0.1`"),
        ("n1 10.0.0.1/eth0:1\n",           1, Severity::Error,   "the interface must be the third field, as in 10.0.0.1/24/eth0:1"),
        ("n1 ::x\n",                       1, Severity::Error,   "has no script name"),
    ];
    for (text, line, severity, words) in table {
        let parsed = read(text);
        let found = parsed
            .complaints
            .iter()
            .any(|c| c.line == line && c.severity == severity && c.message.contains(words));
        assert!(found, "{text:?}: {:?}", parsed.complaints);
        // One error does not cause a follow-on error.
        let echo = parsed
            .complaints
            .iter()
            .any(|c| c.message.contains("no resource group"));
        assert!(!echo, "{text:?}: {:?}", parsed.complaints);
    }
}

#[test]
fn digests_cover_words_and_order_but_not_whitespace_or_comments() {
    let all = |text: &str| read(text).value.unwrap();
    let one = all("n1 10.0.0.1 httpd\nn2 10.0.0.2\n");
    let same = all("# x\nN1\t10.0.0.1 \\\n httpd # web\n\nn2 10.0.0.2");
    let other = all("n1 10.0.0.1 tomcat\nn2 10.0.0.2\n");
    let turned = all("n2 10.0.0.2\nn1 10.0.0.1 httpd\n");
    assert_eq!(digest(&one), digest(&same));
    assert_ne!(digest(&one), digest(&other));
    assert_ne!(digest(&one), digest(&turned));
    let [a, b] = [&one, &other].map(|file| file.groups.iter().map(line_digest).collect::<Vec<_>>());
    assert_eq!(a[0].len(), 8);
    assert_ne!(a[0], b[0]);
    assert_eq!(a[1], b[1]);
    assert_eq!(
        digest(&Haresources::default()),
        "da39a3ee5e6b4b0d3255bfef95601890afd80709"
    );
}

proptest! {
    #[test]
    fn no_text_makes_it_panic(text in "(\\PC{0,20}|n1|\\\\|\n|#| |::|10\\.0\\.0\\.1/?){0,30}") {
        let parsed = read(&text);
        let errors = parsed.complaints.iter().any(|c| c.severity == Severity::Error);
        prop_assert_eq!(parsed.value.is_none(), errors);
    }

    /// Parsing the printed form gives the same result.
    #[test]
    fn canonical_lines_read_back(words in prop::collection::vec("[a-z][a-z0-9:./_-]{0,12}", 1..6)) {
        let text = format!("n1 {}\n", words.join(" "));
        if let Some(all) = read(&text).value {
            let printed: Vec<String> = all.groups.iter().map(GroupSpec::canonical).collect();
            prop_assert_eq!(read(&printed.join("\n")).value, Some(all));
        }
    }
}

#[test]
fn groups_that_do_not_fit_into_a_packet_are_refused_at_the_first_of_them() {
    let nodes = ["node1".parse().unwrap()];
    let read = |groups: usize| {
        let text: String = (0..groups).map(|n| format!("node1 web{n:05}\n")).collect();
        parse(Path::new("haresources"), &text, &nodes)
    };
    assert!(read(1600).value.is_some());
    let refused = read(1601);
    assert!(refused.value.is_none());
    assert!(
        refused
            .complaints
            .iter()
            .any(|c| c.line == 1601 && c.to_string().contains("1600 of 1601"))
    );
}

#[test]
fn an_empty_argument_may_precede_an_address() {
    assert_eq!(resource("IPaddr::::10.0.0.1").unwrap().args, ["10.0.0.1"]);
}

#[test]
fn a_disk_that_two_families_mount_is_a_problem_in_the_status() {
    #[rustfmt::skip]
    let table = [
        ("n2", "/dev/sdb::/srv::ext4",  true),
        ("n1", "/dev/sdb::/srv::ext4",  false),
        ("n2", "/dev/sdb::/srv::ocfs2", false),
        ("n2", "nas:/srv::/srv::nfs",   false),
    ];
    for (node, mount, is_risk) in table {
        let text = format!("n1 a Filesystem::{mount}\n{node} b Filesystem::{mount}\n");
        let complaints = parse(Path::new("haresources"), &text, &[]).complaints;
        assert_eq!(complaints.iter().any(|complaint| complaint.is_risk), is_risk, "{text}");
    }
}
