//! The resource manager's contribution to hb_report, without secrets.

use super::client::Access;
use super::mon;
use ha_base::paths;
use ha_base::secret::{self, is_secret, scrub};
use ha_crm_model::cib::Element;
use std::io;

const HIDDEN: &str = "***";
const DIGESTS: [&str; 3] = ["op-digest", "op-restart-digest", "op-secure-digest"];

/// The output of crm_mon, which the caller must scrub, and the live CIB, or `None` if crmd is not running.
pub fn live() -> Option<(io::Result<String>, String)> {
    let mut access = Access::at("hb_report", &paths::state());
    let cib = access.cib().ok()?;
    let status = match mon::in_words(&mut access, &["inactive", "failcounts"]) {
        Ok((text, _)) => Ok(text),
        Err(failure) => Err(io::Error::other(failure.text)),
    };
    Some((status, without_secrets(cib.root().clone())))
}

/// Removes the secrets from the text of a stored CIB.
pub fn stored(xml: &str) -> io::Result<String> {
    Element::parse(xml).map(without_secrets).map_err(io::Error::other)
}

/// A CIB without comments or secret values. A plan computed from it restarts the resources that had such a value.
fn without_secrets(mut root: Element) -> String {
    let pairs = root
        .walk()
        .filter_map(|element| element.get("name").zip(element.get("value")));
    secret::learn(pairs.flat_map(|(name, value)| secret::of_parameter(name, value)));
    hide_in(&mut root);
    let with_secrets = resources_with_secrets(&root);
    hide_digests(&mut root, &with_secrets);
    root.to_indented()
}

/// Takes a CIB whose secrets have been hidden. A resource may also get its parameters from a template or a reference.
fn resources_with_secrets(root: &Element) -> Vec<String> {
    let has_secret = |element: &Element| {
        let sets = element.walk().filter(|set| set.name == "instance_attributes");
        let mut values = sets.flat_map(Element::walk).filter_map(|pair| pair.get("value"));
        values.any(|value| value.contains(HIDDEN))
    };
    let refers = |element: &Element| {
        element
            .walk()
            .any(|part| part.get("template").or(part.get("id-ref")).is_some())
    };
    let resources = root
        .walk()
        .filter(|element| ["primitive", "group", "clone", "master"].contains(&&*element.name));
    let affected = resources.filter(|resource| has_secret(resource) || (refers(resource) && has_secret(root)));
    let primitives = affected
        .flat_map(Element::walk)
        .filter(|element| element.name == "primitive");
    primitives
        .filter_map(|primitive| primitive.get("id"))
        .map(str::to_owned)
        .collect()
}

/// A weak password could be guessed from the digest of its resource's parameters.
fn hide_digests(element: &mut Element, resources: &[String]) {
    let id = element
        .get("id")
        .and_then(|id| id.split(':').next())
        .unwrap_or_default();
    if element.name == "lrm_resource" && resources.iter().any(|resource| resource == id) {
        for operation in &mut element.children {
            for name in DIGESTS {
                if operation.get(name).is_some() {
                    operation.set(name, HIDDEN);
                }
            }
        }
    }
    element
        .children
        .iter_mut()
        .for_each(|child| hide_digests(child, resources));
}

fn hide_in(element: &mut Element) {
    element.comments.clear();
    for name in ["value", "description", "exit-reason"] {
        if let Some(value) = element.get(name) {
            // The recipient of an alert may be the URL of a webhook.
            let is_hidden = |name: &str| is_secret(name) || name.starts_with("#digests-");
            let is_secret = element.name == "recipient" || element.get("name").is_some_and(is_hidden);
            element.set(name, if is_secret { HIDDEN.to_owned() } else { scrub(value) });
        }
    }
    element.children.iter_mut().for_each(hide_in);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_resource_with_a_secret_loses_its_digests() {
        let secret = "<instance_attributes><nvpair name='passwd' value='geheim'/></instance_attributes>";
        let history = |id: &str| format!("<lrm_resource id='{id}'><lrm_rsc_op op-digest='of-{id}'/></lrm_resource>");
        let xml = format!(
            "<cib><primitive id='a'>{secret}</primitive><template id='t'>{secret}</template><primitive id='b' template='t'/>\
             <primitive id='c'/><nvpair name='#digests-all' value='of-a'/>{}</cib>",
            ["a:0", "b", "c"].map(history).concat()
        );
        let shown = stored(&xml).unwrap();
        assert_eq!(
            ["of-a", "of-b", "of-c"].map(|digest| shown.contains(digest)),
            [false, false, true]
        );
    }

    #[test]
    fn a_cib_loses_its_comments_and_secrets() {
        let xml = "<cib><!-- geheim --><a><nvpair name='passwd' value='geheim'/><nvpair name='o' value='ro password=geheim'/></a>\
                   <recipient value='https://chat/geheim'/></cib>";
        let shown = stored(xml).unwrap();
        assert!(
            !shown.contains("geheim") && shown.contains("ro password=***"),
            "{shown}"
        );
    }
}
