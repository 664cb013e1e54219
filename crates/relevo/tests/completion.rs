//! Tests the packaged bash, fish and zsh completions in the real shells.

use std::path::Path;
use std::process::Command;

const FILES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../packaging/files/relevo/usr/share");

/// Typed input and its expected completion.
const TYPED: &[(&str, &str)] = &[
    ("pcs reso", "resource"),
    ("pcs resource creat", "create"),
    ("pcs resource create --for", "--force"),
    ("crm_mon --hide-he", "--hide-headers"),
    ("crm resou", "resource"),
    ("relevo doct", "doctor"),
    ("relevo events --fol", "--follow"),
    ("relevo pcs reso", "resource"),
    ("relevo pcsd --po", "--port"),
];

/// A directory with the program's links and their completions; removed on drop.
struct Desk(tempfile::TempDir);

impl Desk {
    fn new(shell: &str) -> Desk {
        let scratch = tempfile::TempDir::with_prefix(shell).unwrap();
        let folder = scratch.path();
        for name in ["relevo", "pcs", "crm", "crm_mon"] {
            std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_relevo"), folder.join(name)).unwrap();
            let links = [
                ("bash-completion/completions/relevo", ""),
                ("fish/vendor_completions.d/relevo.fish", ".fish"),
            ];
            for (file, end) in links {
                let link =
                    folder.join(if end.is_empty() { format!("{name}.bash") } else { format!("{name}{end}") });
                std::fs::copy(Path::new(FILES).join(file), link).unwrap();
            }
        }
        let zsh = std::fs::read_to_string(Path::new(FILES).join("zsh/vendor-completions/_relevo")).unwrap();
        std::fs::write(folder.join("_relevo"), zsh.replacen("NAMES", "pcs crm crm_mon", 1)).unwrap();
        Desk(scratch)
    }

    /// A shell's output for a script; `None`, with a skip notice, if it is not installed.
    fn ask(&self, shell: &str, script: &str) -> Option<String> {
        let path = format!("{}:{}", self.0.path().display(), std::env::var("PATH").unwrap_or_default());
        let mut command = Command::new("timeout");
        command.args(["60", shell]).args((shell == "zsh").then_some("-f")).args(["-c", script]);
        let output =
            command.env("PATH", path).env("TERM", "dumb").env("HOME", self.0.path()).output().unwrap();
        if matches!(output.status.code(), Some(126 | 127)) {
            test_support::skip!("completion in {shell}, which is not installed here");
            return None;
        }
        Some(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
    }
}

#[test]
fn bash() {
    let desk = Desk::new("bash");
    for (line, word) in TYPED {
        let (program, last) = (line.split(' ').next().unwrap(), line.split(' ').count() - 1);
        // The completion file derives the program from its own name, so it is loaded through a link, as packaged.
        let script = format!(
            "cd {0}; mkdir -p c; cp {program}.bash c/{program}; source c/{program}; COMP_WORDS=({line}); COMP_CWORD={last}; \
             _relevo; printf '%s\\n' \"${{COMPREPLY[@]}}\"; complete -p {program}",
            desk.0.path().display()
        );
        let Some(text) = desk.ask("bash", &script) else { return };
        assert_eq!(text.lines().next(), Some(*word), "{line}: {text}");
        assert!(text.contains("complete -o default -F _relevo"), "{text}");
    }
}

#[test]
fn fish() {
    let desk = Desk::new("fish");
    for (line, word) in TYPED {
        let script = format!("set fish_complete_path {}; complete -C '{line}'", desk.0.path().display());
        let Some(text) = desk.ask("fish", &script) else { return };
        let first = text.lines().next().unwrap_or_default();
        assert_eq!(first.split('\t').next(), Some(*word), "{line}: {text}");
    }
}

#[test]
fn zsh() {
    let desk = Desk::new("zsh");
    for (line, word) in TYPED {
        // Completion works at a terminal only. The line is completed, then printed instead of run.
        let script = format!(
            "zmodload zsh/zpty; zpty w zsh -f -i; \
             zpty -w w 'PS1=; fpath=({} $fpath); autoload -Uz compinit; compinit -u -D; print REA''DY'; \
             zpty -r w text '*READY*'; zpty -n -w w $'{line}\\t\\x01print -r -- GOT \\n'; \
             zpty -r w text $'*\\nGOT *\\n*'; print -r -- $text; zpty -d w",
            desk.0.path().display()
        );
        let Some(text) = desk.ask("zsh", &script) else { return };
        let begun = line.rsplit_once(' ').unwrap().0;
        assert!(text.contains(&format!("\nGOT {begun} {word}")), "{line}: {text:?}");
    }
}

#[test]
fn own_commands_offer_nodes_and_services() {
    let cib = tempfile::NamedTempFile::new().unwrap();
    let text = r#"<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="1" num_updates="0"><configuration>
        <crm_config/><nodes><node id="1" uname="web1"/></nodes>
        <resources><primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/></resources>
        <constraints/></configuration><status/></cib>"#;
    std::fs::write(&cib, text).unwrap();

    for (line, expected) in [
        ("drain ", "web1"),
        ("drain --timeout 5 ", "web1"),
        ("drain web1 --allow-stop ", "db"),
        ("why ", "db"),
        ("events db ", "db web1"),
        ("vip move vip ", "web1"),
        ("vip import ", ""),
        ("incidents l", "last list"),
        ("warnings ", "list silence unsilence"),
        ("warnings unsilence -", "--all --help"),
    ] {
        let mut command = Command::new(env!("CARGO_BIN_EXE_relevo"));
        command.args(["complete", "relevo"]).args(line.split(' ')).env("CIB_file", cib.path());
        let output = String::from_utf8(command.output().unwrap().stdout).unwrap();
        let words: Vec<&str> = output.lines().filter_map(|line| line.split('\t').next()).collect();
        assert_eq!(words.join(" "), expected, "{line}");
    }
}
