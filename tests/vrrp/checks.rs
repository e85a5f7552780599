//! HTTP and HTTPS checks against servers that are strict about the request.

use crate::host::Host;
use crate::pair::{keepalived, libraries};

fn with_servers(configuration: &str) -> Option<Host> {
    let host = Host::with(configuration)?;
    if host
        .shell("command -v curl && command -v openssl && command -v python3")
        .lines()
        .count()
        < 3
    {
        println!("SKIPPED: HTTPS checks: they need curl, openssl and python3");
        return None;
    }
    host.write("web_server.py", include_str!("web_server.py"));
    host.shell(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test -keyout key.pem -out cert.pem
         openssl ec -in key.pem -aes128 -passout pass:open-sesame -out locked.pem
         python3 web_server.py >requests 2>>log &",
    );
    host.wait("the servers run", || host.read("requests").contains("listening"));
    Some(host)
}

#[test]
fn a_check_asks_as_its_keywords_say() {
    // The MD5 digest of 17 MiB of zeros.
    let digest = "digest e3d91b615096b8265b58c5d0efad4254";
    #[rustfmt::skip]
    let table = [
        (8010, "HTTP_GET", "",                                  "",     "UP"),
        (8010, "HTTP_GET", "virtualhost other",                 "",     "DOWN: status 421"),
        (8011, "HTTP_GET", "http_protocol 1.1",                 "",     "UP"),
        (8011, "HTTP_GET", "",                                  "",     "DOWN: status 426"),
        (8441, "SSL_GET",  "enable_sni\nvirtualhost site.test", "",     "UP"),
        (8441, "SSL_GET",  "virtualhost site.test",             "",     "DOWN: curl: (35)"),
        (8442, "SSL_GET",  "",                                  "",     "UP"),
        (8443, "SSL_GET",  "",                                  "",     "UP"),
        (8443, "SSL_GET",  "",                                  digest, "UP"),
    ];
    let mut text = "SSL {\ncertificate /run/cert.pem\nkey /run/locked.pem\npassword open-sesame\n}\n".to_owned();
    for (n, (port, kind, words, url, result)) in (1..).zip(table) {
        // Each server starts in the opposite state, so that its first result is logged.
        let alpha = if result == "UP" { "alpha" } else { "" };
        text += &format!(
            "virtual_server 10.0.0.{n} 80 {{\nprotocol TCP\n{alpha}\nretry 0\nconnect_timeout 30\nreal_server 127.0.0.1 {port} {{\n\
             {kind} {{\n{words}\nurl {{\npath /\nstatus_code 200\n{url}\n}}\n}}\n}}\n}}\n"
        );
    }
    let Some(host) = with_servers(&text) else { return };
    assert_eq!(host.shell("keepalived -t -f keepalived.conf"), "");
    host.start();
    for (n, (.., result)) in (1..).zip(table) {
        let line = format!("[10.0.0.{n}]:tcp:80 is {result}");
        host.wait(&line, || host.read("log").contains(&line));
    }
}

/// keepalived runs no checks without IPVS, but its `--genhash` sends the same requests.
#[test]
fn requests_and_digests_are_those_of_keepalived() {
    let packages = match keepalived() {
        Ok(packages) => packages,
        Err(why) => return println!("SKIPPED: comparing requests with keepalived: {why}"),
    };
    let Some(host) = with_servers("") else { return };
    let real = format!(
        "LD_LIBRARY_PATH={} {}/usr/sbin/keepalived",
        libraries(&packages),
        packages.display()
    );
    for options in [
        "-p 8010",
        "-p 8011 -P 1.1",
        "-p 8010 -P 1.0C",
        "-p 8441 -S -I -V site.test -P 1.1",
    ] {
        let [theirs, ours] = [&real, "keepalived"].map(|program| {
            host.shell(&format!(
                "{program} --genhash -t 30 -s 127.0.0.1 -u /a?b {options}; tail -n 1 requests"
            ))
        });
        assert!(
            theirs.starts_with("b1946ac92492d2347c6235b4d2611184\nGET /a?b "),
            "{theirs}"
        );
        assert_eq!(ours, theirs, "{options}");
    }
}
