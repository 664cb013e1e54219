//! One simulation: show the status, inject changes, schedule, execute the transition, and show the status again.

use std::sync::Arc;

use base::iso8601::{Moment, Time, Zone};
use scheduler::{ClusterState, Schedule, Settings};
use status::tree::Item;
use status::{Outside, Sections, Show, sections};
use xml::Document;

use crate::execute::{Executed, execute};
use crate::fake::Fake;
use crate::inject::Injections;
use crate::record::Part;
use crate::render;

/// Notice on a CIB that is not validated.
const NOT_VALIDATED: &str = "Schema validation of configuration is disabled (support for validate-with set to \
    \"none\" is deprecated and will be removed in a future release)";

/// What to do in a run.
#[derive(Debug, Clone, Default)]
pub struct Request {
    /// The simulated time, as the user wrote it.
    pub date: Option<String>,
    /// The real time, in seconds since 1970 UTC.
    pub now_s: i64,
    /// The zone for times that name none, and for display.
    pub zone: Zone,
    pub injections: Injections,
    /// Operations that fail when executed.
    pub op_fail: Vec<String>,
    /// Run the scheduler.
    pub process: bool,
    /// Run the scheduler and execute the transition.
    pub simulate: bool,
    pub scores: bool,
    pub utilization: bool,
    pub sanitized: bool,
    pub failcounts: bool,
    pub attributes: bool,
    /// Prepare XML as well.
    pub xml: bool,
    /// Only scores, no status and summary.
    pub quiet: bool,
    /// See [`Settings::without_stickiness`].
    pub without_stickiness: Vec<String>,
}

impl Request {
    /// A full run at a time, as the regression suite does it.
    pub fn full(now_s: i64, date: Option<&str>) -> Request {
        let date = date.map(str::to_string);
        Request { now_s, date, process: true, simulate: true, sanitized: true, ..Request::default() }
    }
}

/// What a run found and printed.
#[derive(Debug, Default)]
pub struct Run {
    pub parts: Vec<Part>,
    /// For the standard error output, and for XML.
    pub errors: Vec<String>,
    /// For the standard error output.
    pub warnings: Vec<String>,
    /// The input with the changes.
    pub input: Option<Arc<Document>>,
    /// The input after the execution.
    pub output: Option<Arc<Document>>,
    /// The scheduler's result, if it was run.
    pub decided: Option<Schedule>,
    /// The transition could be executed (true if it was not tried).
    pub complete: bool,
}

/// The effective time, and the notice that announces it. Rules evaluate a date in the zone that it names, or else in the
/// current one.
fn effective_time(cib: &Document, request: &Request) -> (Moment, Option<String>) {
    let at = |epoch_s: i64| Moment { epoch_s, zone: request.zone };
    let now = at(request.now_s);
    if let Some(date) = &request.date {
        let moment = Time::parse(date, now.time()).map_or(now, |time| Moment {
            epoch_s: time.epoch(),
            zone: Zone::Fixed(i32::try_from(time.offset_s).unwrap_or_default()),
        });
        return (moment, Some(format!("Setting effective cluster time: {date}")));
    }
    match cib.attr(cib.root(), "execution-date").and_then(cib_model::text::parse_int) {
        Some(recorded) => {
            let text = Time::from_epoch(recorded, 0).utc_text();
            (at(recorded), Some(format!("Using the original execution date of: {text}")))
        }
        None => (now, None),
    }
}

/// Settings for the scheduler, and how to announce the effective time.
pub fn settings(cib: &Document, request: &Request) -> (Settings, Option<String>) {
    let (Moment { epoch_s: now_s, zone }, line) = effective_time(cib, request);
    let without_stickiness = request.without_stickiness.clone();
    (
        Settings {
            now_s,
            zone: request.zone,
            rule_zone: Some(zone),
            sanitized: request.sanitized,
            without_stickiness,
        },
        line,
    )
}

fn status(cluster: &ClusterState, revised: bool, request: &Request) -> Part {
    let show = Show { inactive: true, failed_detail: true, pending: !revised, ..Show::default() };
    let wanted = Sections {
        failcounts: request.failcounts,
        failures: request.failcounts,
        attributes: request.attributes,
        ..Sections::SHORT
    };
    let outside = Outside::default();
    let items = sections(cluster, &show, &wanted, &outside);
    let xml = request.xml.then(|| {
        let mut doc = Document::new("status");
        let root = doc.root();
        status::xml::xml(&mut doc, root, cluster, &show, &wanted, &outside);
        Box::new(doc)
    });
    let (title, element) = match revised {
        false => ("Current cluster status", "cluster_status"),
        true => ("Revised Cluster Status", "revised_cluster_status"),
    };
    Part::Status { title, element, items, xml }
}

/// Runs a simulation.
///
/// # Errors
/// If the input is not a CIB, or is too new.
pub fn run(cib: &Document, request: &Request) -> Result<Run, scheduler::Error> {
    run_shared(Arc::new(cib.clone()), request)
}

/// As [`run`], without a copy of the CIB unless it has to be changed.
///
/// # Errors
/// As [`run`].
pub fn run_shared(mut cib: Arc<Document>, request: &Request) -> Result<Run, scheduler::Error> {
    scheduler::check_input(&cib)?;
    let mut run = Run { complete: true, ..Run::default() };
    let (settings, date) = self::settings(&cib, request);
    let mut cluster = ClusterState::read(cib.clone(), &settings);
    if cib.attr(cib.root(), "validate-with") == Some("none") {
        run.warnings.push(NOT_VALIDATED.to_string());
    }
    run.announce(request, date.as_ref());
    if !request.quiet {
        run.current_status(&cluster, request);
    }
    if request.injections.any() {
        let mut fake = Fake::new(&cib);
        let (records, errors) = request.injections.apply(&mut fake, &cluster, request.now_s);
        run.errors.extend(errors);
        let (title, element) = ("Performing Requested Modifications", "modifications");
        run.parts.push(match request.quiet {
            false => Part::List { title, element, records },
            // It leaves an empty line before what follows.
            true => Part::Notice(Item::List(None, Vec::new())),
        });
        cib = Arc::new(fake.doc);
        run.announce(request, date.as_ref());
        // Freeing the earlier state first lowers the peak of memory.
        drop(cluster);
        cluster = ClusterState::read(cib.clone(), &settings);
    }
    run.input = Some(cib.clone());
    if !request.process && !request.simulate {
        return Ok(run);
    }
    let schedule = Schedule::of(cluster);
    run.decision(&schedule, request);
    if request.simulate {
        run.execution(Fake::new(&cib), &schedule, request);
    }
    run.decided = Some(schedule);
    Ok(run)
}

impl Run {
    fn announce(&mut self, request: &Request, line: Option<&String>) {
        if let Some(line) = line.filter(|_| !request.quiet) {
            self.parts.push(Part::Aside(Item::Line(line.clone())));
        }
    }

    fn current_status(&mut self, cluster: &ClusterState, request: &Request) {
        if cluster.config.options.maintenance_mode {
            self.parts.extend(sections::maintenance(cluster).map(Part::Notice));
        }
        let (total, disabled, blocked) = sections::counts(cluster);
        if disabled > 0 || blocked > 0 {
            self.parts.push(Part::Notice(Item::line(format!(
                "{disabled} of {total} resource instances DISABLED and {blocked} BLOCKED from further action due to failure"
            ))));
        }
        self.parts.push(status(cluster, false, request));
    }

    fn decision(&mut self, schedule: &Schedule, request: &Request) {
        let list = match (request.scores, request.utilization) {
            (true, true) => {
                Some(("Assignment Scores and Utilization Information", "allocations_utilizations"))
            }
            (true, false) => Some(("Assignment Scores", "allocations")),
            (false, true) => Some(("Utilization Information", "utilizations")),
            (false, false) => None,
        };
        if let Some((title, element)) = list {
            let records = render::details(schedule, request);
            // As in upstream, a quiet list omits its title only when scores are shown.
            self.parts.push(match request.quiet && request.scores {
                true => Part::Bare(records),
                false => Part::List { title, element, records },
            });
        }
        if !request.quiet {
            let records = schedule.summary().into_iter().map(crate::record::Record::from).collect::<Vec<_>>();
            self.parts.push(Part::List { title: "Transition Summary", element: "actions", records });
        }
    }

    fn execution(&mut self, mut fake: Fake, schedule: &Schedule, request: &Request) {
        let graph = schedule.graph_xml();
        let Executed { records, errors, complete } =
            execute(&graph, &mut fake, &request.op_fail, request.now_s);
        self.errors.extend(errors);
        self.complete = complete;
        if request.quiet {
            self.parts.push(Part::Notice(Item::List(None, Vec::new())));
        }
        let output = Arc::new(fake.doc);
        self.output = Some(output.clone());
        if request.quiet {
            return;
        }
        self.parts.push(Part::List { title: "Executing Cluster Transition", element: "transition", records });
        let (settings, date) = self::settings(&output, request);
        self.announce(request, date.as_ref());
        // At this point upstream no longer knows where its input came from.
        let settings = Settings { sanitized: false, ..settings };
        let after = ClusterState::read(output, &settings);
        self.parts.push(status(&after, true, request));
    }
}
