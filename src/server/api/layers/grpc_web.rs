//! Translates [gRPC-Web](https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-WEB.md) to gRPC. The commands use it
//! through a proxy that speaks HTTP/1.1, since it needs no trailers and has streams. Web pages may not use it.

use std::task::{Context, Poll};

use futures_util::{
    TryFutureExt as _,
    future::{Either, MapOk},
};
use http::{
    HeaderValue, Request, Response, Version,
    header::{CONTENT_TYPE, ORIGIN},
};
use tonic::body::Body;
use tonic_web::{GrpcWebLayer, ResponseFuture};
use tower::{Layer as _, Service};

/// Passes all other requests on as they are.
#[derive(Clone)]
pub(in crate::api) struct GrpcWeb<S>(pub(in crate::api) S);

impl<S: Service<Request<Body>, Response = Response<Body>>> Service<Request<Body>> for GrpcWeb<S> {
    type Response = Response<Body>;
    type Error = S::Error;
    type Future = Either<S::Future, MapOk<ResponseFuture<S::Future>, fn(Response<Body>) -> Response<Body>>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        let headers = request.headers();
        if headers.get(CONTENT_TYPE).is_none_or(|kind| kind != "application/grpc-web") || headers.contains_key(ORIGIN) {
            return Either::Left(self.0.call(request));
        }
        // The following layers take a call for gRPC only if it has this version.
        *request.version_mut() = Version::HTTP_2;
        Either::Right(GrpcWebLayer::new().layer(&mut self.0).call(request).map_ok(unbuffered))
    }
}

/// Keeps nginx from holding back the messages of a stream.
fn unbuffered(mut response: Response<Body>) -> Response<Body> {
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}
