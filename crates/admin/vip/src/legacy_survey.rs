//! The survey that `relevo vip add` of an earlier release asks for during a rolling upgrade.

use std::net::IpAddr;

use admin::Paths;
use agents::healthcheck::Check;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Request;
use super::request::Address;
use super::survey::{Problem, Survey};

/// The pcsd call that answers a [`Question`], given as `data_json`.
pub const CALL: &str = "relevo_vip_survey";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Question {
    ip: IpAddr,
    prefix: Option<u8>,
    interface: Option<String>,
    unit: Option<String>,
    check: Option<String>,
    gateway: Option<IpAddr>,
}

impl Question {
    fn survey(&self, paths: &Paths) -> Result<Survey, String> {
        let address =
            Address { ip: self.ip, prefix: self.prefix, interface: self.interface.clone(), label: None };
        let check = Check::of_parameters(self.check.as_deref(), None).map_err(|error| error.to_string())?;
        let request = Request {
            addresses: vec![address.to_string()],
            service: self.unit.clone(),
            checks: check.iter().map(ToString::to_string).collect(),
            gateway: self.gateway.map(|ip| ip.to_string()),
            ..Request::default()
        };

        match request.wanted() {
            Ok(wanted) => Ok(Survey::of_this_host(paths, &wanted)),
            Err(error) => Err(error.into_reports().iter().map(ToString::to_string).collect()),
        }
    }

    pub(super) fn answer(&self, paths: &Paths) -> Value {
        let survey = self.survey(paths).unwrap_or_else(|reason| Survey {
            problems: vec![Problem::Program(reason)],
            ..Survey::default()
        });
        let place = survey.places.iter().flatten().next();
        let problems = survey.problems.iter().map(|problem| match problem {
            Problem::Check { cause, .. } | Problem::Program(cause) => json!({"Check": cause}),
            other => json!(other),
        });

        json!({
            "host_name": survey.host_name,
            "place": place.map(|place| (&place.interface, place.prefix)),
            "own_address": place.and_then(|place| place.own_address),
            "is_unit_active": survey.is_unit_active,
            "problems": problems.collect::<Vec<_>>(),
        })
    }
}
