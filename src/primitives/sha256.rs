//! SHA-256, computed by `ring`.
//!
//! TLS needs `ring` anyway. Unlike `sha2`, it uses vector instructions on processors without SHA extensions.

use ring::digest::{Context, SHA256};

/// The length of a hash in bytes.
pub const HASH_BYTES: usize = 32;

/// Hashes data that comes in parts. The result is the hash of their concatenation.
pub struct Hasher(Context);

impl Default for Hasher {
    fn default() -> Self {
        Self(Context::new(&SHA256))
    }
}

impl Hasher {
    pub fn update(&mut self, data: impl AsRef<[u8]>) {
        self.0.update(data.as_ref());
    }

    pub fn finish(self) -> [u8; HASH_BYTES] {
        self.0.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")
    }
}

pub fn hash(data: impl AsRef<[u8]>) -> [u8; HASH_BYTES] {
    hash_parts([data])
}

/// Hashes the concatenation of `parts`.
pub fn hash_parts(parts: impl IntoIterator<Item = impl AsRef<[u8]>>) -> [u8; HASH_BYTES] {
    let mut hasher = Hasher::default();
    for part in parts {
        hasher.update(part);
    }
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_does_not_depend_on_how_the_data_is_split() {
        // printf %s abc | sha256sum
        let expected = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(hex::encode(hash("abc")), expected);
        assert_eq!(hex::encode(hash_parts(["a", "", "bc"])), expected);
    }
}
