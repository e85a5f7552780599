//! Golden cases and robustness tests of the policy. See README.md in this directory.

mod ours;
mod outcome;
mod random;
mod spellings;

use ha_base::time::Wall;
use ha_crm_model::cib::{Cib, Element};
use ha_crm_model::language::draft::{Draft, Mode};
use ha_crm_model::policy::plan::plan;
use ha_crm_model::policy::{apply, history, show, summary, unpack};
use ha_crm_model::status::view::View;
use outcome::Outcome;
use std::path::{Path, PathBuf};

fn cases() -> Vec<PathBuf> {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/policy/cases");
    let files = std::fs::read_dir(dir).unwrap().map(|e| e.unwrap().path());
    let mut cases: Vec<PathBuf> = files.filter(|p| p.to_string_lossy().ends_with(".cib.xml")).collect();
    cases.sort();
    cases
}

fn golden(case: &Path) -> PathBuf {
    PathBuf::from(case.to_string_lossy().replace(".cib.xml", ".actions"))
}

#[test]
fn golden_cases() {
    let cases = cases();
    assert!(cases.len() >= 270, "only {} golden cases", cases.len());
    let mut wrong = String::new();
    for case in &cases {
        let cib = Element::parse(&std::fs::read_to_string(case).unwrap()).unwrap();
        let text = std::fs::read_to_string(golden(case)).unwrap();
        let expected = Outcome::from_text(&text);
        assert_eq!(expected.to_text(), text, "{} is malformed", golden(case).display());
        let got = ours::outcome(&cib);
        let mut differences = got.differences(&expected);
        let unknown = expected.order.keys().filter(|name| !got.order.contains_key(*name));
        differences.extend(unknown.map(|name| format!("action missing: {name}")));
        if !differences.is_empty() {
            wrong += &format!("{}:\n  {}\n", case.display(), differences.join("\n  "));
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

/// The complete output of crm_simulate.
fn text(element: &Element) -> String {
    let cib = Cib::from_element(element.clone()).unwrap();
    let mut input = unpack::unpack(&cib, Wall(0));
    let state = history::read(&cib, &mut input);
    let plan = plan(&input, &state);
    for (i, action) in plan.actions.iter().enumerate() {
        assert!(
            action.after.iter().all(|a| *a < i),
            "action {i} waits for a later one: {:?}",
            action.what
        );
    }
    let after = apply::apply(&cib, &input, &plan);
    let mut then = unpack::unpack(&after, Wall(0));
    let state_then = history::read(&after, &mut then);
    [
        show::nodes(&input, &state),
        show::resources(&input, &state),
        summary::scores(&input, &plan),
        summary::transition(&input, &state, &plan),
        summary::actions(&input, &plan),
        summary::json(&input, &plan),
        show::resources(&then, &state_then),
        plan.complaints.join("\n"),
    ]
    .concat()
}

#[test]
fn the_same_cib_gives_the_same_text_and_no_cib_panics() {
    for seed in 0..400 {
        let cib = random::cib(seed);
        assert_eq!(text(&cib), text(&cib), "seed {seed}");
    }
}

/// Mutates values, names and whole elements at random. Every CIB that still parses must produce a plan.
#[test]
fn a_damaged_cib_does_no_harm() {
    let words = [
        "",
        "INFINITY",
        "-1",
        "true",
        "node1",
        "r1",
        "c1",
        "99999999999999999999",
        "\u{e4}:0",
        "start",
        "r1:7",
    ];
    for seed in 0..400 {
        let mut cib = random::cib(seed);
        let mut dice = random::Dice::new(seed + 1_000_000);
        for _ in 0..1 + dice.below(12) {
            let count = cib.walk().count();
            let at = dice.below(count);
            damage(&mut cib, at, &mut dice, &words);
        }
        let _ = text(&cib);
    }
}

fn damage(e: &mut Element, at: usize, dice: &mut random::Dice, words: &[&str]) {
    let mut left = at;
    fn find<'a>(e: &'a mut Element, left: &mut usize) -> Option<&'a mut Element> {
        if *left == 0 {
            return Some(e);
        }
        *left -= 1;
        e.children.iter_mut().find_map(|c| find(c, left))
    }
    let Some(found) = find(e, &mut left) else { return };
    if at > 0 && dice.percent(20) {
        found.children.clear();
    } else if !found.attributes.is_empty() {
        let which = dice.below(found.attributes.len());
        let (name, _) = found.attributes.iter().nth(which).expect("there are so many");
        let name = name.to_owned();
        found.set(&name, words[dice.below(words.len())]);
    }
}

#[test]
fn an_ordering_cycle_is_broken_and_reported() {
    let one = |id: &str| format!("<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'/>");
    let order = |a: &str, b: &str| format!("<rsc_order id='{a}-{b}' first='{a}' then='{b}'/>");
    let cib = format!(
        "<cib have-quorum='1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <nodes><node id='1' uname='node1'/></nodes><resources>{}{}{}</resources>\
         <constraints>{}{}{}</constraints></configuration><status>\
         <node_state id='1' uname='node1' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>",
        one("a"),
        one("b"),
        one("c"),
        order("a", "b"),
        order("b", "c"),
        order("c", "a"),
    );
    let cib = Cib::parse(&cib).unwrap();
    let mut input = unpack::unpack(&cib, Wall(0));
    let state = history::read(&cib, &mut input);
    let plan = plan(&input, &state);
    assert!(
        plan.complaints.iter().any(|c| c.contains("cycle")),
        "{:?}",
        plan.complaints
    );
}

#[test]
fn the_evacuation_of_a_host_with_cloned_storage_has_no_cycle() {
    let layouts = [
        "clone storage fs",
        "clone storage fs meta interleave=true notify=true",
        "group g dlm fs\nclone storage g meta interleave=true",
        "clone locks dlm meta interleave=true ordered=true\nclone storage fs meta interleave=true\n\
         order first Mandatory: locks storage\ncolocation near inf: storage locks",
    ];
    let state =
        |n| format!("<node_state id='{n}' uname='{n}' in_ccm='true' crmd='online' join='member' expected='member'/>");
    let empty = format!(
        "<cib have-quorum='1'><configuration><crm_config/><nodes><node id='a' uname='a'/><node id='b' uname='b'/></nodes>\
         <resources/><constraints/></configuration><status>{}{}</status></cib>",
        state("a"),
        state("b")
    );
    for layout in layouts {
        let mut cib = Cib::parse(&empty).unwrap();
        let configuration = format!(
            "primitive dlm Dummy\nprimitive fs Dummy\nprimitive vm Dummy meta allow-migrate=true\n{layout}\n\
             order o Mandatory: storage vm\ncolocation c inf: vm storage\nlocation l vm 9: a\nproperty stonith-enabled=false"
        );
        let mut actions = String::new();
        for text in [&*configuration, "node a attributes standby=on"] {
            let mut draft = Draft::new(cib.clone());
            draft.load(text, Mode::Update).unwrap();
            cib.apply(&draft.edits(), &Default::default()).unwrap();
            let view = View::new(&cib, Wall(0));
            assert_eq!(view.plan().complaints, [""; 0], "{layout}");
            actions = summary::actions(&view.input, view.plan());
            cib = apply::apply(&cib, &view.input, view.plan());
        }
        let (_, later) = actions.split_once("migrate_from on b").expect("a live migration");
        assert!(later.contains("storage_stop_0"), "{actions}");
    }
}

#[test]
fn the_summary_shows_each_stop_of_a_resource_that_runs_twice() {
    let case = cases()
        .into_iter()
        .find(|c| c.ends_with("running_twice_stop_only.cib.xml"));
    let output = text(&Element::parse(&std::fs::read_to_string(case.unwrap()).unwrap()).unwrap());
    assert_eq!(output.matches("  * Stop   ").count(), 2, "{output}");
}
