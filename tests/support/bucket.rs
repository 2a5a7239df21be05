//! A bucket of SeaweedFS: the settings that lead to it, and direct access to its objects.

use std::collections::BTreeSet;

use futures_util::TryStreamExt as _;
use object_store::{
    ClientOptions, ObjectStore as _, ObjectStoreExt as _, RetryConfig,
    aws::{AmazonS3, AmazonS3Builder},
    client::{HttpClient, HttpConnector},
    path::Path,
};
use postrider_store::{Outbox, content_store::ContentStore};

use super::{
    caller::until,
    postgres::Database,
    seaweed::{ADMIN, Seaweed, WRITER},
    setup::Setup,
};

const NAME: &str = "mail";
const PREFIX: &str = "emails";

/// Objects are named without the prefix.
pub struct Bucket {
    pub server: Seaweed,
    client: AmazonS3,
}

impl Bucket {
    /// In a store of one node.
    pub async fn new() -> Self {
        Self::at(Seaweed::single().await).await
    }

    /// In that store. Returns when it takes objects.
    pub async fn at(server: Seaweed) -> Self {
        let client = AmazonS3Builder::new()
            .with_endpoint(format!("http://{}", server.address()))
            .with_bucket_name(NAME)
            .with_access_key_id(ADMIN.0)
            .with_secret_access_key(ADMIN.1)
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(WithoutProxy)
            .build()
            .expect("a client");
        // The first object creates the bucket. It lies beside the prefix.
        let first = Path::from("first.txt");
        until("the store takes objects", || async { client.put(&first, "first".into()).await.is_ok() }).await;
        Self { server, client }
    }

    /// Adds the settings with which content goes here. No request times out because the machine is busy.
    pub fn add_to(&self, setup: Setup) -> Setup {
        setup
            .set("content_store.url", format!("http://{}", self.server.address()))
            .set("content_store.bucket", NAME)
            .set("content_store.prefix", PREFIX)
            .set("content_store.access_key_id", WRITER.0)
            .set("content_store.key", WRITER.1)
            .set("content_store.write", true)
            .set("content_store.timeout", "1m")
    }

    /// An outbox with this store, as another process has it after its first heartbeat.
    pub async fn outbox(&self, database: &Database) -> Outbox {
        let settings = self.add_to(Setup::new().http("nobody", "http://127.0.0.1:1/")).settings(database);
        let store = ContentStore::new(&settings.content_store).expect("valid settings").expect("a store");
        database.another_process().await.outbox.with_content_store(store).await.expect("its identity")
    }

    /// All except the marks.
    pub async fn objects(&self) -> BTreeSet<String> {
        let listed = self.client.list(Some(&Path::from(PREFIX)));
        let names = listed.map_ok(|object| object.location.as_ref()[PREFIX.len() + 1..].to_owned());
        let mut names: BTreeSet<String> = names.try_collect().await.expect("the objects are listed");
        names.retain(|name| !name.contains("/marks/"));
        names
    }

    pub async fn read(&self, name: &str) -> Vec<u8> {
        let object = self.client.get(&self.path(name)).await.expect("the object exists");
        object.bytes().await.expect("the object is read").into()
    }

    pub async fn write(&self, name: &str, bytes: impl Into<Vec<u8>>) {
        let bytes: Vec<u8> = bytes.into();
        self.client.put(&self.path(name), bytes.into()).await.expect("the object is written");
    }

    pub async fn delete(&self, name: &str) {
        self.client.delete(&self.path(name)).await.expect("the object is deleted");
    }

    fn path(&self, name: &str) -> Path {
        Path::from(format!("{PREFIX}/{name}"))
    }
}

/// Connects directly, whatever proxy the environment names.
#[derive(Debug)]
struct WithoutProxy;

impl HttpConnector for WithoutProxy {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(reqwest::Client::builder().no_proxy().build().expect("a client")))
    }
}
