//! The calls that create resources and fence devices.

use admin::resource::{self, Create, NewPrimitive, Place, allow};
use admin::{Env, Error};
use cib_model::Pairs;

use crate::calls;
use crate::params::{Options, Override, Wait, invalid};
use crate::resources::adjacent;

/// Adds the parameters that all these calls share. Each entry names its own parameters for the id, the agent and the
/// operations; its expression finds the parsed request in the two variables named at the top.
macro_rules! create_calls {
    ($env:ident, $primitive:ident, $wait:ident; $(
        $name:literal: [$id:ident, $agent:ident, $operations:ident]
        ($($required:ident: $type:ty),*; $($optional:ident: $kind:ty),*) => $body:expr,
    )*) => {
        calls! { $env; $(
            $name(
                $id: String, $agent: String, $operations: Vec<Options>, meta_attributes: Options,
                instance_attributes: Options $(, $required: $type)*;
                allow_absent_agent: bool, allow_invalid_operation: bool, allow_invalid_instance_attributes: bool,
                use_default_operations: Option<bool>, ensure_disabled: bool, wait: Wait,
                enable_agent_self_validation: bool $(, $optional: $kind)*
            ) => {
                $env.allow(allow_absent_agent, allow::ABSENT_AGENT)
                    .allow(allow_invalid_operation, allow::INVALID_OPERATION)
                    .allow(allow_invalid_instance_attributes, allow::INVALID_INSTANCE_ATTRIBUTES);
                let $primitive = NewPrimitive {
                    id: $id,
                    agent: $agent,
                    parameters: instance_attributes.0,
                    meta: meta_attributes.0,
                    operations: $operations.into_iter().map(operation).collect::<Result<_, _>>()?,
                    disabled: ensure_disabled,
                    no_default_operations: use_default_operations == Some(false),
                    enforce_agent_validation: enable_agent_self_validation,
                };
                let $wait = wait.parse()?;
                $body
            },
        )* }
    };
}

create_calls! { env, primitive, wait;
    "resource.create": [resource_id, resource_agent_name, operation_list](; allow_not_suitable_command: bool) =>
        create(env, allow_not_suitable_command, &Create { primitive, place: Place::Top, wait }),
    "resource.create_as_clone": [resource_id, resource_agent_name, operation_list](
        clone_meta_options: Options;
        allow_not_suitable_command: bool, clone_id: Option<String>, allow_incompatible_clone_meta_attributes: bool
    ) => create(
        env.allow(allow_incompatible_clone_meta_attributes, allow::INCOMPATIBLE_CLONE_META),
        allow_not_suitable_command,
        &Create { primitive, place: Place::Clone { id: clone_id, meta: clone_meta_options.0 }, wait },
    ),
    "resource.create_in_group": [resource_id, resource_agent_name, operation_list](
        group_id: String;
        allow_not_suitable_command: bool, adjacent_resource_id: Option<String>, put_after_adjacent: bool
    ) => {
        let place = Place::Group { id: group_id, adjacent: adjacent(adjacent_resource_id, put_after_adjacent) };
        create(env, allow_not_suitable_command, &Create { primitive, place, wait })
    },
    "stonith.create": [stonith_id, stonith_agent_name, operations](;) =>
        resource::create_fence_device(env, &primitive, wait),
}

fn create(env: &mut Env<'_>, allow_not_suitable_command: bool, request: &Create) -> Result<(), Error> {
    resource::create(env.allow(allow_not_suitable_command, allow::NOT_SUITABLE_COMMAND), request)
}

fn operation(Options(options): Options) -> Result<Pairs, Error> {
    if options.has("name") { Ok(options) } else { Err(invalid("an operation has no name")) }
}
