//! The routes of the server, each tied to its privilege.

use std::sync::Arc;

use axum::Router;
use axum::extract::Request;
use axum::routing::MethodRouter;
use privileges::Entrance;

use crate::http::connections::Peer;
use crate::state::AppState;

/// Paths and their handlers. Unlike a [`Router`], it can be enumerated.
#[derive(Default)]
pub struct Routes(Vec<(&'static str, MethodRouter<Arc<AppState>>)>);

impl Routes {
    pub fn route(mut self, path: &'static str, handlers: MethodRouter<Arc<AppState>>) -> Routes {
        self.0.push((path, handlers));
        self
    }

    pub fn merge(mut self, other: Routes) -> Routes {
        self.0.extend(other.0);
        self
    }

    #[cfg(test)]
    pub fn paths(&self) -> impl Iterator<Item = &'static str> {
        self.0.iter().map(|(path, _)| *path)
    }

    /// Serves the routes that the table of privileges lists. Each request carries the privilege of its route, which
    /// [`crate::http::identity`] checks as soon as it knows the user.
    pub fn into_router(self) -> Router<Arc<AppState>> {
        let mut router = Router::new();
        for (path, handlers) in self.0 {
            let Some(privilege) = Entrance::Route(path).privilege() else { continue };
            let mark = move |mut request: Request| async move {
                if let Some(peer) = request.extensions_mut().get_mut::<Peer>() {
                    peer.privilege = Some(privilege);
                }
                request
            };
            router = router.route(path, handlers.layer(axum::middleware::map_request(mark)));
        }
        router
    }
}
