//! A large stack for the scheduler, whose recursion is as deep as the longest chain of orderings.

use std::sync::Arc;
use std::thread;

use xml::Document;

/// Stack sizes to try for the scheduler thread, in bytes. The stack is only reserved; memory is used as the recursion
/// deepens. The kernel refuses to reserve more than the host has, so smaller sizes are tried next.
const STACK_BYTES: [usize; 3] = [1 << 30, 1 << 28, 1 << 26];
/// A CIB with fewer elements does not get the largest stack, because the kernel of a small host logs each refusal.
const LARGE_CIB_ELEMENTS: usize = 10_000;

/// Runs a function of the CIB on a thread with a large stack, or on the current thread if none can be created.
pub fn with_deep_stack<T: Send>(cib: Arc<Document>, function: impl FnOnce(Arc<Document>) -> T + Send) -> T {
    let is_small = cib.root_element().descendants().nth(LARGE_CIB_ELEMENTS).is_none();
    let (mut function, mut result) = (Some(|| function(cib)), None);
    for bytes in STACK_BYTES.into_iter().skip(usize::from(is_small)) {
        thread::scope(|scope| {
            let run = || result = function.take().map(|f| f());
            let worker = thread::Builder::new().name("scheduler".to_string()).stack_size(bytes);
            if let Ok(worker) = worker.spawn_scoped(scope, run)
                && let Err(panic) = worker.join()
            {
                std::panic::resume_unwind(panic);
            }
        });
        if function.is_none() {
            break;
        }
    }
    match (result, function) {
        (Some(result), _) => result,
        (None, Some(function)) => function(),
        (None, None) => unreachable!("the function ran and returned"),
    }
}
