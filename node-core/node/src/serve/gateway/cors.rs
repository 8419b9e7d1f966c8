//! Requests to the models from the pages that the settings list (WHATWG Fetch, CORS protocol).

use axum::{
    extract::Request,
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    response::{IntoResponse as _, Response},
};

use super::{
    Downstream, Gateway,
    headers::{FETCH_SITE, is_from_listed_origin, is_loopback, port_of},
};

impl Gateway {
    /// Returns `true` for a request to the models from a listed page.
    pub(crate) fn is_listed_for_models(&self, request: &Request) -> bool {
        let headers = request.headers();
        let host = headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let is_listed = || {
            let values = self.entrance.settings.values();
            is_from_listed_origin(headers, values.model_origins.as_slice(), host.and_then(port_of))
        };
        request.uri().path().starts_with("/v1/")
            && headers.contains_key(header::ORIGIN)
            && host.is_some_and(is_loopback)
            && is_listed()
    }

    /// Answers a request that [`Self::is_listed_for_models`] accepts, and lets its page read the
    /// response.
    pub(crate) async fn serve_models_to_page(
        &self,
        mut request: Request,
        client: &Downstream,
    ) -> Response {
        let origin = request.headers_mut().remove(header::ORIGIN);
        let mut response = if request.method() == Method::OPTIONS {
            answer_preflight(request.headers())
        } else {
            request.headers_mut().remove(header::REFERER);
            request.headers_mut().remove(FETCH_SITE);
            self.serve_models(request, client).await
        };
        if let Some(origin) = origin {
            response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        }
        response.headers_mut().append(header::VARY, HeaderValue::from_static("origin"));
        response
    }
}

/// Permits the headers that a page asks for. `GET` and `POST` need no permission.
fn answer_preflight(request: &HeaderMap) -> Response {
    let mut response = StatusCode::NO_CONTENT.into_response();
    if let Some(names) = request.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        response.headers_mut().insert(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    response
}
