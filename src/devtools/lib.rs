//! What only the commands `dev`, `demo` and `bench` use. A service in production runs none of it.

pub mod bench;
pub mod sandbox;
