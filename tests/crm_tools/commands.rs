//! Cases in which our tools differ from Pacemaker 2.1.5, or which Pacemaker cannot run on a file.

use super::Copy;
use ha::crm::cib::Cib;
use ha::crm::policy::unsupported::TABLE;
use ha::crm::tools::client::Access;
use ha::crm::tools::tool::{Outcome, Tool};
use ha::crm::tools::{admin, attribute, error, mon, node, resource, ticket, transient, verify};

fn tool(name: &str) -> Tool {
    match name {
        "crm_resource" => resource::run,
        "crm_mon" => mon::run,
        "crm_verify" => verify::run,
        "cibadmin" => admin::run,
        "crm_attribute" => attribute::crm_attribute,
        "crm_standby" => attribute::crm_standby,
        "crm_failcount" => transient::crm_failcount,
        "crm_master" => attribute::crm_master,
        "attrd_updater" => transient::attrd_updater,
        "crm_ticket" => ticket::run,
        "crm_node" => node::crm_node,
        "crmadmin" => node::crmadmin,
        "crm_error" => error::run,
        other => panic!("{other}"),
    }
}

/// Spaces inside a word are written as `~`.
fn run(line: &str, access: Access) -> Outcome {
    let mut words = line.split_whitespace().map(|w| w.replace('~', " "));
    let name = words.next().unwrap();
    tool(&name)(&words.collect::<Vec<_>>(), access)
}

/// Each row has a sequence of commands, and the exit code and output of the last one.
fn table(name: &str, rows: &[(&[&str], u8, &str)]) {
    for (i, (lines, code, text)) in rows.iter().enumerate() {
        let copy = Copy::new(&format!("{name}-{i}"));
        let outcomes: Vec<Outcome> = lines.iter().map(|l| run(l, Access::file("test", &copy.0))).collect();
        let last = outcomes.last().unwrap();
        let said = format!("{}{}", last.out, last.err);
        assert_eq!((last.code, &*said), (*code, *text), "{lines:?}");
        let cib = Cib::parse(&copy.text()).unwrap();
        assert_eq!(
            ha::crm::cib::schema::check(&cib),
            [],
            "{lines:?} left a file that is not valid"
        );
    }
}

#[test]
fn resources() {
    #[rustfmt::skip]
    table("resources", &[
        (&["crm_resource"], 0,
         " vip\t(ocf::heartbeat:IPaddr2):\tStarted\n www\t(lsb:apache2):\tStarted FAILED\n Resource Group: g\n     \
          y1\t(ocf::pacemaker:Dummy):\tStopped\n     y2\t(ocf::pacemaker:Dummy):\tStopped\n Clone Set: cl [p_ping]\n     \
          Started: [ compute-1 ]\n     Stopped: [ p_ping:1 ]\n"),
        // The command from the article, on the article's configuration.
        (&["crm_resource -D -r www -t primitive"], 0,
         "Removing constraint: vip_and_www\nRemoving constraint: o\nDeleted primitive www\n"),
        // A deleted resource keeps running until the cluster stops it.
        (&["crm_resource -D -r www -t primitive", "crm_resource -L"], 0,
         " vip\t(ocf::heartbeat:IPaddr2):\tStarted\n Resource Group: g\n     y1\t(ocf::pacemaker:Dummy):\tStopped\n     \
          y2\t(ocf::pacemaker:Dummy):\tStopped\n Clone Set: cl [p_ping]\n     Started: [ compute-1 ]\n     \
          Stopped: [ p_ping:1 ]\n www\t(lsb:apache2) ORPHANED:\tStarted FAILED\n"),
        (&["crm_resource -D -r vip -t group"], 105, "crm_resource: vip is a primitive, not a group\n"),
        (&["crm_resource -D -r vip"], 105,
         "crm_resource: You need to specify a resource type with -t\nError performing operation: No such object\n"),
        (&["crm_resource -D -r g -t group"], 0, "Deleted group g\nDeleted primitive y1\nDeleted primitive y2\n"),
        // Legacy spellings.
        (&["crm_resource --migrate --resource vip --host-uname compute-2"], 0, ""),
        (&["crm_resource -M -r vip -H compute-2", "crm_resource --un-migrate -r vip"], 0, "Removing constraint: cli-prefer-vip\n"),
        (&["crm_resource -M -r vip", "crm_resource -U -r vip"], 0, "Removing constraint: cli-ban-vip-on-compute-1\n"),
        // Moving a resource back to a node removes its ban from that node.
        (&["crm_resource -M -r vip", "crm_resource -M -r vip -N compute-1 -f", "cibadmin -Q -A //rsc_location -e"], 0,
         "/cib/configuration/constraints/rsc_location[@id='compute-2']\n/cib/configuration/constraints/rsc_location[@id='cli-prefer-vip']\n"),
        (&["crm_resource -M -r vip -N compute-2 -u nonsense"], 64,
         "crm_resource: -u: invalid lifetime \"nonsense\" (expected e.g. PT2M, 1h or 2026-11-21 08:14:18Z)\n"),
        (&["crm_resource -M -r vip -N compute-2 -u 1999-01-01"], 64,
         "crm_resource: -u: 1999-01-01 is in the past\n"),
        (&["crm_resource -i vip-instance_attributes-ip -p ip -v 9 -r vip"], 0,
         "Set 'vip' option: id=vip-instance_attributes-ip name=ip value=9\n"),
        (&["crm_resource -m -p target-role -v Stopped -r cl", "crm_resource -m -d target-role -r p_ping"], 0,
         "Performing delete of 'target-role' on 'cl', the parent of 'p_ping'\n\
          Deleted 'cl' option: id=cl-meta_attributes-target-role name=target-role\n"),
        (&["crm_resource -C -r www"], 0, "Cleaned up www on compute-1\n"),
        (&["crm_resource -C -r www -N compute-1", "crm_failcount -G -r www -N compute-1"], 0,
         "scope=status  name=fail-count-www value=0\n"),
        (&["crm_resource -C -r vip"], 0, ""),
        (&["crm_resource -C"], 0, "Cleaned up all resources on all nodes\n"),
        (&["crm_resource -R -r vip", "crm_resource -W -r vip"], 0, "resource vip is NOT running\n"),
        (&["crm_resource -P", "crm_resource -o"], 0, ""),
    ]);
}

#[test]
fn two_actions_together_and_actions_that_need_a_cluster_are_refused() {
    let copy = Copy::new("refused");
    let both = run("crm_resource -L -W", Access::file("test", &copy.0));
    assert_eq!(both.code, 64);
    assert!(
        both.err.starts_with("crm_resource: ") && both.err.contains("--list"),
        "{}",
        both.err
    );
    let fail = run("crm_resource -F -r vip -N compute-1", Access::file("test", &copy.0));
    assert_eq!(fail.code, 69);
    assert!(fail.err.contains("requires a running cluster"), "{}", fail.err);
}

#[test]
fn attributes() {
    #[rustfmt::skip]
    table("attributes", &[
        (&["crm_attribute -t rsc_defaults -n migration-threshold -v 1", "crm_attribute -t rsc_defaults -n migration-threshold"], 0,
         "scope=rsc_defaults  name=migration-threshold value=1\n"),
        (&["crm_attribute -t op_defaults -n timeout -v 60s", "cibadmin -Q -A //op_defaults//nvpair"], 0,
         "<nvpair id=\"op-options-timeout\" name=\"timeout\" value=\"60s\"/>\n"),
        (&["crm_attribute --type crm_config --attr-name stonith_enabled --attr-value true", "crm_attribute -n stonith-enabled -GQ"], 0, "true\n"),
        (&["crm_attribute -n x -N compute-1 -v 1 -l reboot", "attrd_updater -n x -Q -A"], 0,
         "name=\"x\" host=\"compute-1\" value=\"1\"\n"),
        (&["crm_standby -U compute-2 -v true", "crm_mon -1D"], 0,
         "Node compute-2 (2): standby\nOnline: [ compute-1 ]\n\n vip\t(ocf::heartbeat:IPaddr2):\tStarted compute-1\n \
          www\t(lsb:apache2):\tStarted compute-1 FAILED\n Clone Set: cl [p_ping]\n     Started: [ compute-1 ]\n     \
          Stopped: [ p_ping:1 ]\n\nFailed actions:\n    www_monitor_10000 (node=compute-1, call=13, rc=7, status=complete): not running\n"),
        (&["crm_standby -N compute-2 -v on -l reboot", "crm_standby -N compute-2 -G"], 0, "scope=status  name=standby value=on\n"),
        (&["crm_standby -N compute-2 -v on -l reboot", "crm_standby -N compute-2 -v on", "crm_standby -N compute-2 -D"], 0,
         "Deleted status attribute: id=status-2-standby name=standby\nDeleted nodes attribute: id=nodes-2-standby name=standby\n"),
        (&["crm_failcount -r vip -U compute-2 -v 3", "crm_failcount -G -r vip -N compute-2"], 0,
         "scope=status  name=fail-count-vip value=3\n"),
        (&["crm_failcount -D -r www -N compute-1", "crm_failcount -G -q -r www -N compute-1"], 0, "0\n"),
        (&["crm_failcount -G -r www -N compute-1 -n monitor -I 10s"], 0, "scope=status  name=fail-count-www value=1\n"),
        (&["crm_failcount -D -r www -N compute-1 -n monitor -I 10s"], 0, "Cleaned up www on compute-1\n"),
        (&["crm_master -r drbd0:1 -N compute-1 -v 10", "attrd_updater -n master-drbd0 -Q -N compute-1"], 0,
         "name=\"master-drbd0\" host=\"compute-1\" value=\"10\"\n"),
        (&["crm_master -r drbd0 -N compute-1 -v 10", "crm_master -r drbd0 -N compute-1 -D", "crm_master -r drbd0 -N compute-1 -G"], 105,
         "crm_master: Error performing operation: No such device or address\n"),
        (&["attrd_updater -n pingd -U value+=50 -N compute-1 -d 5s", "attrd_updater -n pingd -Q -N compute-1"], 0,
         "name=\"pingd\" host=\"compute-1\" value=\"150\"\n"),
        (&["attrd_updater -n pingd -D -N compute-1", "attrd_updater -n pingd -Q -N compute-1"], 105,
         "attrd_updater: Could not query value of pingd: attribute does not exist\n"),
        (&["attrd_updater -n pingd -U 1 -N compute-1 -d soon"], 64, "attrd_updater: -d: invalid duration \"soon\" (expected e.g. 5s or 500ms)\n"),
        (&["crm_standby -G -N nosuch"], 105,
         "crm_standby: Node 'nosuch' not found\nError performing operation: No such object\n"),
    ]);
}

/// The form that crmsh and agents request.
#[test]
fn the_state_as_a_result_of_pacemakers_tools() {
    let copy = Copy::new("result");
    let outcome = run("crm_mon --output-as=xml", Access::file("test", &copy.0));
    let tree = ha::crm::cib::Element::parse(&outcome.out).unwrap();
    assert_eq!((outcome.code, &*tree.name), (0, "pacemaker-result"));
    assert_eq!(
        tree.children.last().unwrap().to_bare(),
        "<status code=\"0\" message=\"OK\"/>"
    );
    assert!(tree.walk().any(|e| e.name == "resource" && e.id() == "vip"));
    assert_eq!(
        run("crm_mon --output-as=none-such", Access::file("test", &copy.0)).code,
        64
    );
    // What crmsh sends for `node standby` on a node whose id begins with a digit.
    let set = "<instance_attributes~id='7-i'><nvpair~id='7-i-s'~name='standby'~value='on'/></instance_attributes>";
    let node = "<change~operation='create'~path='/cib/configuration/nodes'><node~id='7'~uname='n7'>";
    let line = format!("cibadmin -P -X <diff~format='2'>{node}{set}</node></change></diff>");
    assert_eq!(run(&line, Access::file("test", &copy.0)).code, 0);
    assert!(
        copy.text().contains("id=\"nodes-7-i-s\" name=\"standby\""),
        "{}",
        copy.text()
    );
}

/// The wording is that of Pacemaker 2.1.5. The time of a grant is omitted.
#[test]
fn tickets() {
    let refused = |out: &str| out.contains("please specify --force");
    let copy = Copy::new("tickets");
    let say = |line: &str| {
        let outcome = run(line, Access::file("test", &copy.0));
        let out = outcome.out.split(" last-granted").next().unwrap().trim_end().to_owned();
        (
            outcome.code,
            if refused(&outcome.out) {
                "refused".to_owned()
            } else {
                out
            },
        )
    };
    let right = "cibadmin -C -o constraints -X <rsc_ticket~id='t'~rsc='www'~ticket='A'/>";
    #[rustfmt::skip]
    let table = [
        (right,                                0,   ""),
        ("crm_ticket -l",                      0,   "A\trevoked"),
        ("crm_ticket -g -t A",                 4,   "refused"),
        ("crm_ticket -g -t A --force",         0,   ""),
        ("crm_ticket -G granted -t A",         0,   "true"),
        ("crm_ticket -l",                      0,   "A\tgranted"),
        ("crm_ticket -s -t A",                 0,   ""),
        ("crm_ticket -l",                      0,   "A\tgranted [standby]"),
        ("crm_ticket -a -t A",                 0,   ""),
        ("crm_ticket -S owner -v 7 -t A",      0,   ""),
        ("crm_ticket -G owner -t A",           0,   "7"),
        // As booth calls it.
        ("crm_ticket -t A -r --force -S owner --attr-value=-1 -S term --attr-value=3", 0, ""),
        ("crm_ticket -G term -t A",            0,   "3"),
        ("crm_ticket -t A -g --force -S owner --attr-value=9", 0, ""),
        ("crm_ticket -G owner -t A",           0,   "9"),
        ("crm_ticket -t A -g -r --force",      64,  ""),
        ("crm_ticket -D owner -t A",           0,   ""),
        ("crm_ticket -G owner -t A",           105, ""),
        ("crm_ticket -r -t A",                 4,   "refused"),
        ("crm_ticket -C -t A",                 4,   "refused"),
        ("crm_ticket -S granted -v no -t A",   4,   "refused"),
        ("crm_ticket -r -t A --force",         0,   ""),
        ("crm_ticket -l",                      0,   "A\trevoked"),
        ("crm_ticket -C -t A",                 0,   "Cleaned up A"),
        ("crm_ticket -q",                      0,   "State XML:\n\n<tickets/>"),
        ("crm_ticket -l -t Z",                 105, ""),
    ];
    for (line, code, out) in table {
        assert_eq!(say(line), (code, out.to_owned()), "{line}");
    }
}

#[test]
fn nodes_and_numbers() {
    #[rustfmt::skip]
    table("nodes", &[
        (&["crm_node -l"], 0, "1 compute-1 member\n2 compute-2 member\n"),
        (&["crm_node -p"], 0, "compute-1 compute-2 \n"),
        (&["crm_node -q"], 0, "1\n"),
        (&["crm_node -N 2"], 0, "compute-2\n"),
        (&["crm_node -N 9"], 105, "crm_node: Node '9' not found\nError performing operation: No such object\n"),
        (&["crm_node -R compute-2"], 1, "crm_node: node compute-2 is still a member; stop heartbeat there first\n"),
        (&["crmadmin -D"], 0, "Designated Controller is: compute-1\n"),
        (&["crmadmin -q -N"], 0, "compute-1\ncompute-2\n"),
        (&["crmadmin -S compute-1"], 0, "Controller on compute-1 in state S_IDLE: ok\n"),
        (&["crmadmin -S compute-2"], 0, "Controller on compute-2 in state S_NOT_DC: ok\n"),
        (&["crm_error -n 102"], 0, "CRM_EX_DISCONNECT - Not connected\n"),
        (&["crm_error -X 105"], 0, "No such object\n"),
    ]);
}

#[test]
fn the_cib() {
    #[rustfmt::skip]
    table("cib", &[
        (&["cibadmin -E -f", "cibadmin -Q -o resources"], 0, "<resources/>\n"),
        (&["cibadmin -C -o constraints -X <constraints><rsc_location~id='l'~rsc='vip'~node='n'~score='1'/></constraints>",
           "crm_resource -a -r vip"], 0,
         "Locations:\n  * Node compute-2 (score=100, id=compute-2, rsc=vip)\n  * Node n (score=1, id=l, rsc=vip)\n\
          Resources colocated with vip:\n  * www (score=INFINITY, id=vip_and_www)\n"),
        (&["cibadmin -d -A //constraints/*", "cibadmin -Q -o constraints"], 0, "<constraints/>\n"),
        (&["cibadmin -M -A //primitive[@id='www'] -X <primitive~description='x'/>", "crm_resource -r www --get-property description"], 0, "x\n"),
        (&["cibadmin -R -A //op -X <primitive/>"], 65, "cibadmin: //op selects the element op, not primitive\n"),
        (&["cibadmin -Q -A op"], 64, "cibadmin: op: invalid or unsupported XPath at character 1\n"),
        (&["cibadmin -C"], 64, "cibadmin: no input given; use -X XML, -x FILE or -p for standard input\n"),
        (&["cibadmin -C -X <primitive~id='n'~class='lsb'~type='x'/>", "crm_resource -W -r n"], 0, "resource n is NOT running\n"),
    ]);
    let copy = Copy::new("epoch");
    let up = run(
        "cibadmin -M -X <cib~admin_epoch='admin_epoch++'/>",
        Access::file("test", &copy.0),
    );
    assert_eq!(up.code, 0, "{}", up.err);
    assert_eq!(Cib::parse(&copy.text()).unwrap().version().admin_epoch, 1);
}

#[test]
fn what_is_wrong_with_a_configuration() {
    let copy = Copy::new("verify");
    let file = copy.0.display().to_string();
    let edit = |from: &str, to: &str| {
        let text = copy.text();
        let changed = text.replace(from, to);
        assert_ne!(text, changed, "{from}");
        std::fs::write(&copy.0, changed).unwrap();
    };
    let check = |options: &str| {
        let outcome = run(&format!("crm_verify -x {file} {options}"), Access::live("crm_verify"));
        assert_eq!(outcome.out, "", "what is wrong goes to stderr");
        (outcome.code, outcome.err.replace(&file, "FILE"))
    };
    assert_eq!(check(""), (0, String::new()));
    edit(
        "name=\"stonith-enabled\" value=\"false\"",
        "name=\"stonith-enabled\" value=\"true\"",
    );
    let short = "crm_verify: Errors found during check: config not valid\n-V may provide more details\n";
    assert_eq!(check(""), (78, short.to_owned()));
    let long = "(unpack_resources) \terror: Resource start-up disabled since no STONITH resources have been defined\n\
                (unpack_resources) \terror: Either configure some or disable STONITH with the stonith-enabled option\n\
                (unpack_resources) \terror: NOTE: Clusters with shared data need STONITH to ensure data integrity\n\
                crm_verify: Errors found during check: config not valid\n";
    assert_eq!(check("-V"), (78, long.to_owned()));
    edit(
        "name=\"stonith-enabled\" value=\"true\"",
        "name=\"stonith-enabled\" value=\"false\"",
    );
    edit(
        "name=\"stonith-enabled\" value=\"false\"",
        "name=\"stonith-enabled\" value=\"maybe\"",
    );
    let invalid = "(cluster_option_value) \terror: Using default value for cluster option 'stonith-enabled' because 'maybe' is invalid\n";
    assert_eq!(check("-V"), (78, format!("{invalid}{long}")));
    edit(
        "name=\"stonith-enabled\" value=\"maybe\"",
        "name=\"stonith-enabled\" value=\"false\"",
    );
    edit("then=\"www\"", "then=\"nosuch\"");
    let (code, text) = check("");
    let place = "FILE:20: element rsc_order: then refers to \"nosuch\", which does not exist\n";
    assert_eq!((code, &*text), (78, &*format!("{place}{short}")));
    let text = run("crm_verify -X <cib><configuration><nodes>", Access::live("crm_verify"));
    assert_eq!(text.code, 78);
    assert!(text.err.starts_with("crm_verify: -X: line 1: "), "{}", text.err);
    let sections = "<configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>";
    for (schema, known) in [
        ("pacemaker-1.2", true),
        ("none", true),
        ("bogus", false),
        ("pacemaker-3", false),
    ] {
        let text = format!("crm_verify -V -X <cib~validate-with='{schema}'>{sections}");
        let said = run(&text, Access::live("crm_verify")).err;
        assert_eq!(!said.contains("unknown schema"), known, "{schema}: {said}");
    }
}

/// crm_verify(8) has the same table.
#[test]
fn crm_verify_names_each_use_of_what_is_not_supported_once() {
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/crm/unsupported.cib.xml");
    let outcome = run(&format!("crm_verify -V -x {file}"), Access::live("crm_verify"));
    let warnings: Vec<&str> = outcome.err.lines().filter(|l| l.contains("warning: ")).collect();
    assert_eq!((outcome.code, warnings.len()), (78, TABLE.len()), "{}", outcome.err);
    let page = include_str!("../../man/crm_verify.8");
    for row in TABLE {
        let said = format!(": {} is not supported: {}", row.what, row.instead);
        let times = warnings.iter().filter(|w| w.ends_with(&said)).count();
        assert_eq!(times, 1, "{}: {}", row.what, outcome.err);
        let explained = format!(" .It {} {} .", row.what, row.instead);
        assert!(
            page.replace('\n', " ").contains(&explained),
            "man/crm_verify.8 lacks {explained}"
        );
    }
    let rows = page
        .split(".Ss Unsupported Pacemaker features")
        .nth(1)
        .and_then(|p| p.split(".El").next());
    assert_eq!(rows.map(|r| r.matches("\n.It ").count()), Some(TABLE.len()));
}

/// The effects of the options are visible in the CIB that crm_simulate writes.
#[test]
fn crm_simulate_takes_the_options_of_pacemakers() {
    let (copy, saved) = (Copy::new("simulate"), Copy::new("simulate-saved"));
    let run = |options: &str| {
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_crm_simulate"));
        let command = command.arg("-x").arg(&copy.0).args(options.split_whitespace());
        let output = command.arg("-I").arg(&saved.0).output().unwrap();
        let text = [output.stdout, output.stderr].concat();
        (output.status.code(), String::from_utf8(text).unwrap())
    };
    let node = Cib::parse(&copy.text()).unwrap();
    let node = node
        .configuration()
        .walk()
        .find_map(|e| e.get("uname"))
        .unwrap()
        .to_owned();
    let table = [
        // options                        what the CIB then says
        ("-q true".to_owned(), "have-quorum=\"1\""),
        ("-q no".to_owned(), "have-quorum=\"0\""),
        ("-t 2026-11-21T08:00:00Z".to_owned(), "execution-date=\"1795248000\""),
        ("-t 1795248000".to_owned(), "execution-date=\"1795248000\""),
        ("-g T".to_owned(), "<ticket_state id=\"T\" granted=\"true\"/>"),
        (
            "-r T -b T".to_owned(),
            "<ticket_state id=\"T\" granted=\"false\" standby=\"true\"/>",
        ),
        (
            format!("-f {node}"),
            "in_ccm=\"false\" crmd=\"offline\" join=\"down\" expected=\"member\"",
        ),
    ];
    for (options, expected) in table {
        let (code, text) = run(&format!("-S -Q {options}"));
        assert_eq!((code, &*text), (Some(0), ""), "{options}");
        assert!(saved.text().contains(expected), "{options}: {}", saved.text());
    }
    for wrong in ["-q maybe", "-t soon", "-f nobody"] {
        assert_eq!(run(wrong).0, Some(1), "{wrong}");
    }
    let before = copy.text();
    assert_eq!(run("-X").0, Some(0));
    assert_ne!(copy.text(), before, "-X writes the result in the place of the CIB");
}

#[test]
fn without_a_cluster_the_standard_message_comes_first() {
    let nowhere = || Access::at("crm_mon", std::path::Path::new("/nonexistent"));
    let outcome = run("crm_mon -1", nowhere());
    assert_eq!((outcome.code, &*outcome.out), (102, ""));
    let mut lines = outcome.err.lines();
    assert_eq!(lines.next(), Some("Connection to cluster failed: connection failed"));
    assert!(
        lines
            .next()
            .unwrap()
            .starts_with("cannot connect: crmd is not running on this node (")
    );
    for line in [
        "crm_resource -L",
        "crm_node -l",
        "crm_verify -L",
        "cibadmin -Q",
        "crm_attribute -n x -G",
    ] {
        let outcome = run(line, nowhere());
        let name = line.split_whitespace().next().unwrap();
        assert_eq!(outcome.code, 102, "{line}");
        assert!(
            outcome
                .err
                .starts_with(&format!("{name}: cannot connect: crmd is not running")),
            "{}",
            outcome.err
        );
    }
}

#[test]
fn an_xpath_edits_exactly_the_element_that_it_selects() {
    let state = |node| {
        format!(
            "<node_state id='{node}' uname='{node}'><lrm id='{node}'><lrm_resources>\
             <lrm_resource id='p' class='lsb' type='old'/></lrm_resources></lrm></node_state>"
        )
    };
    let cib = format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0'><configuration><crm_config/><nodes/><resources>\
         <clone id='c'><primitive id='p' class='lsb' type='old'/></clone><primitive id='q' class='lsb' type='old'/>\
         </resources><constraints/></configuration><status>{}{}</status></cib>",
        state("n1"),
        state("n2")
    );
    #[rustfmt::skip]
    let rows = [
        ("-R -A //node_state[@id='n2']//lrm_resource -X <lrm_resource~type='new'/>", 0,   "//node_state[@id='n2']//*[@type='new']"),
        ("-M -A //node_state[@id='n2']//lrm_resource -X <lrm_resource~type='new'/>", 0,   "//node_state[@id='n2']//*[@type='new'][@class]"),
        ("-M -A //primitive[@id='p'] -X <primitive~id='q'~type='new'/>",             105, "//primitive[@id='q'][@type='old']"),
        ("-R -A //clone -X <clone~id='d'><primitive~id='p'~class='lsb'~type='old'/></clone>", 0, "//clone[@id='d']/primitive"),
        ("-D -A /cib/status",                                                        64,  "//node_state[@id='n1']"),
    ];
    for (i, (options, code, expected)) in rows.into_iter().enumerate() {
        let copy = Copy::new(&format!("xpath-{i}"));
        std::fs::write(&copy.0, &cib).unwrap();
        let outcome = run(&format!("cibadmin {options}"), Access::file("test", &copy.0));
        let after = Cib::parse(&copy.text()).unwrap();
        let count = |expression| ha::crm::cib::xpath::find(after.root(), expression).unwrap().len();
        let is_intact = count("//node_state[@id='n1']//*[@type='old']") == 1 && count("//clone") == 1;
        assert_eq!(
            (outcome.code, count(expected), is_intact),
            (code, 1, true),
            "{options}: {}",
            outcome.err
        );
    }
}
