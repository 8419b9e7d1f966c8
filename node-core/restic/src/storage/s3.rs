//! Repository in a bucket of any provider that speaks S3.
//!
//! Each file is one request, which S3 stores completely or not at all. Only the basic requests are
//! used, because providers differ in all others.

use std::{ops::Range, time::Duration};

use bytes::Bytes;
use covey_types::{
    backup::target::{BackupTarget, S3Address},
    secret::SecretValue,
};
use futures::{TryStreamExt as _, stream::BoxStream};
use object_store::{
    ClientOptions, GetOptions, ObjectStore as _, ObjectStoreExt as _, RetryConfig,
    aws::{AmazonS3, AmazonS3Builder},
    client::{HttpClient, HttpConnector},
    path::Path,
};
use reqwest::{Client, ClientBuilder, redirect::Policy};

use super::{
    Result, StorageError, StoredFile,
    adapter::{
        Adapter, CONNECT_TIMEOUT, KEYS, ROOT, STALL_TIMEOUT, unreachable, upload_timeout, within,
    },
};

/// Region that servers without regions accept.
const DEFAULT_REGION: &str = "us-east-1";

/// Adapter for S3.
pub(super) struct Bucket {
    store: AmazonS3,
    address: S3Address,
}

/// Hands our HTTP client to `object_store`, whose own client ends every request after a fixed time.
#[derive(Debug)]
struct Connector(Client);

impl HttpConnector for Connector {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.0.clone()))
    }
}

/// Finds the region of the bucket, unless it is given.
pub(super) async fn complete(address: &S3Address, target: &BackupTarget) -> Result<BackupTarget> {
    let mut completed = target.clone();
    if completed.region.is_none() {
        completed.region = Some(find_region(address, target).await?);
    }

    completed.validate()?;
    Ok(completed)
}

async fn find_region(address: &S3Address, target: &BackupTarget) -> Result<String> {
    // Amazon and MinIO name the region even to a caller without a key.
    let request = http_client()?.head(format!("{}/{}", address.endpoint, address.bucket));
    let response = request.send().await.map_err(unreachable)?;
    if let Some(header) = response.headers().get("x-amz-bucket-region")
        && let Ok(region) = header.to_str()
        && !region.is_empty()
    {
        return Ok(region.to_owned());
    }

    // Others, such as Garage, name it when they refuse a guess.
    let bucket = Bucket::new(address, target)?;
    let listing = bucket.store.list_with_delimiter(Some(&bucket.locate(KEYS)?)).await;
    let refusal = listing.err().map(|error| error.to_string()).unwrap_or_default();
    Ok(element(&refusal, "Region")
        .unwrap_or(guess_region(&address.endpoint))
        .to_owned())
}

/// Returns the region that is part of the name of a server, as in `s3.REGION.backblazeb2.com`.
fn guess_region(endpoint: &str) -> &str {
    let host = endpoint.rsplit('/').next().unwrap_or_default();
    match host.split('.').collect::<Vec<_>>()[..] {
        [.., "r2", "cloudflarestorage", "com"] => "auto",
        ["s3", region, _, _, ..]
        | [region, "your-objectstorage" | "linodeobjects", "com"]
        | [_, "compat", "objectstorage", region, ..] => region,
        _ => DEFAULT_REGION,
    }
}

impl Bucket {
    /// Creates the adapter.
    pub(super) fn new(address: &S3Address, target: &BackupTarget) -> Result<Self> {
        let region = target.region.as_deref().unwrap_or(guess_region(&address.endpoint));
        let endpoint = match address.endpoint.as_str() {
            // This address only redirects to the bucket's region.
            "https://s3.amazonaws.com" => format!("https://s3.{region}.amazonaws.com"),
            endpoint => endpoint.to_owned(),
        };

        let store = AmazonS3Builder::new()
            .with_endpoint(endpoint)
            .with_allow_http(true)
            .with_region(region)
            .with_bucket_name(&address.bucket)
            .with_access_key_id(target.access_key_id.as_deref().unwrap_or_default())
            .with_secret_access_key(
                target.secret_access_key.as_ref().map_or("", SecretValue::reveal),
            )
            .with_disable_bulk_delete(true)
            .with_retry(RetryConfig { max_retries: 0, ..RetryConfig::default() })
            .with_http_connector(Connector(http_client()?))
            .build()
            .map_err(|error| StorageError::Other(error.to_string()))?;

        Ok(Self { store, address: address.clone() })
    }

    fn locate(&self, path: &str) -> Result<Path> {
        // Unlike `from`, `parse` escapes nothing, so restic finds the same objects.
        Path::parse(format!("{}/{path}", self.address.prefix))
            .map_err(|error| StorageError::Other(error.to_string()))
    }

    async fn ask<T>(
        &self,
        path: &str,
        timeout: Duration,
        request: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T> {
        within(timeout, request).await?.map_err(|error| {
            refusal(&error.to_string(), &self.address.bucket, path)
                .unwrap_or_else(|| unreachable(error))
        })
    }

    /// Collects a stream for as long as it makes progress.
    async fn collect<T>(
        &self,
        path: &str,
        mut stream: BoxStream<'_, object_store::Result<T>>,
    ) -> Result<Vec<T>> {
        let mut items = Vec::new();
        while let Some(item) = self.ask(path, STALL_TIMEOUT, stream.try_next()).await? {
            items.push(item);
        }
        Ok(items)
    }

    async fn list_objects(&self, folder: &str) -> Result<Vec<StoredFile>> {
        let prefix = self.locate(folder)?;
        if folder != ROOT {
            let objects = self.collect(folder, self.store.list(Some(&prefix))).await?;
            return Ok(objects
                .iter()
                .map(|object| entry(&object.location, object.size))
                .collect());
        }

        let request = self.store.list_with_delimiter(Some(&prefix));
        let listing = self.ask(folder, STALL_TIMEOUT, request).await?;

        // A folder that was made on a provider's website is an object with the folder's own name.
        let objects = listing.objects.iter().filter(|object| object.location != prefix);
        let files = objects.map(|object| entry(&object.location, object.size));
        Ok(files
            .chain(listing.common_prefixes.iter().map(|path| entry(path, 0)))
            .collect())
    }
}

impl Adapter for Bucket {
    async fn list(&self, folder: &str) -> Result<Vec<StoredFile>> {
        match self.list_objects(folder).await {
            // A prefix without objects gives an empty list, so this answer is about the bucket.
            Err(StorageError::NotFound(_)) => {
                Err(StorageError::NoBucket(self.address.bucket.clone()))
            }
            result => result,
        }
    }

    async fn read(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let location = self.locate(path)?;
        let request = self
            .store
            .get_opts(&location, GetOptions::default().with_range(range));

        let response = self.ask(path, STALL_TIMEOUT, request).await?;
        Ok(self.collect(path, response.into_stream()).await?.concat().into())
    }

    async fn write(&self, path: &str, content: Bytes) -> Result<()> {
        let timeout = upload_timeout(&content);
        self.ask(path, timeout, self.store.put(&self.locate(path)?, content.into()))
            .await
            .map(drop)
    }

    async fn remove(&self, path: &str) -> Result<()> {
        self.ask(path, STALL_TIMEOUT, self.store.delete(&self.locate(path)?))
            .await
    }
}

fn entry(path: &Path, size: u64) -> StoredFile {
    StoredFile { name: path.filename().unwrap_or_default().to_owned(), size }
}

#[expect(
    deprecated,
    reason = "`ring` lacks post-quantum key exchange, but is built for every system"
)]
fn http_client() -> Result<Client> {
    // Fails only if a crypto provider is installed already, and that one works as well.
    let _ = rustls::crypto::ring::default_provider().install_default();

    // A system without root certificates can still reach servers over plain HTTP.
    let client = client_builder()
        .build()
        .or_else(|_| client_builder().tls_certs_only([]).build());
    client.map_err(unreachable)
}

fn client_builder() -> ClientBuilder {
    // With HTTP/1, each request has its own connection, and a retry never gets a stalled one.
    Client::builder()
        .http1_only()
        // Decompression would hide the length of an object.
        .no_gzip()
        .no_deflate()
        .redirect(Policy::none())
        .connect_timeout(CONNECT_TIMEOUT)
}

/// Interprets the server's answer in the text of an error, which is the only form in which
/// `object_store` exposes it. Returns `None` if the server did not answer.
///
/// The answer is never passed on whole, because it can repeat the access key.
fn refusal(text: &str, bucket: &str, path: &str) -> Option<StorageError> {
    let status = match text.split_once("status code: ") {
        Some((_, rest)) => rest.get(..3)?.parse::<u16>().ok()?,
        None if text.contains("Received redirect") => 301,
        None => return None,
    };
    let code = element(text, "Code").unwrap_or_default();
    let message = element(text, "Message").unwrap_or_default().to_lowercase();
    let answer = format!("HTTP status {status} {code:.60}").trim_end().to_owned();

    Some(match (status, code) {
        (_, "NoSuchBucket") => StorageError::NoBucket(bucket.to_owned()),
        (_, "RequestTimeTooSkewed" | "RequestExpired") => StorageError::ClockSkew,
        (401, _) | (_, "InvalidAccessKeyId" | "SignatureDoesNotMatch") => {
            StorageError::LoginRefused(
                "Check the access key ID and the secret access key".to_owned(),
            )
        }
        (507, _) => StorageError::Full,
        _ if code.contains("Quota") || message.contains("storage cap") => StorageError::Full,
        _ if message.contains("cap exceeded") => StorageError::Unusable(
            "your storage provider's daily limit is used up. Raise the caps for downloads and \
             transactions in your account there"
                .to_owned(),
        ),
        (_, "InvalidObjectState") => StorageError::Unusable(
            "your storage provider has moved the backup to an archive, such as Glacier. Move it \
             back to standard storage, and remove that lifecycle rule"
                .to_owned(),
        ),
        (300..=399, _) | (_, "AuthorizationHeaderMalformed" | "InvalidRegion") => {
            StorageError::Unusable(
                "the bucket is in another region or at another address. Use the endpoint and \
                 region that your storage provider shows for it"
                    .to_owned(),
            )
        }
        (403, _) => StorageError::Denied,
        (404, _) => StorageError::NotFound(path.to_owned()),
        (416, _) => StorageError::Truncated(path.to_owned()),
        (408 | 429 | 500 | 502.., _) | (_, "RequestTimeout" | "IncompleteBody") => {
            StorageError::Unreachable(answer)
        }
        _ => StorageError::Other(format!("{answer}. Check the address and the bucket's settings")),
    })
}

/// Returns the text of the first XML element called `name`, unless it is empty.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = xml.split_once(&format!("<{name}>"))?;
    rest.split('<').next().filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead as _, BufReader, Write as _},
        net::TcpListener,
        sync::Arc,
        thread,
    };

    use super::*;
    use crate::storage::{self, FileKind, Patience};

    /// Returns a target whose server refuses `requests` requests with the same error.
    fn refusing(requests: usize, status: u16, elements: &str) -> BackupTarget {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = format!("s3:http://{}/photos", listener.local_addr().unwrap());
        let response =
            format!("HTTP/1.1 {status} No\r\nConnection: close\r\n\r\n<Error>{elements}</Error>");

        thread::spawn(move || {
            for mut stream in listener.incoming().take(requests).flatten() {
                BufReader::new(&stream)
                    .lines()
                    .find(|line| line.as_ref().unwrap().is_empty());
                stream.write_all(response.as_bytes()).unwrap();
            }
        });

        BackupTarget {
            access_key_id: Some("id".to_owned()),
            secret_access_key: SecretValue::new("key".to_owned()).ok(),
            ..BackupTarget::new(address.parse().unwrap())
        }
    }

    #[test]
    fn refused_listing_is_an_error_with_advice() {
        for (status, elements, advice) in [
            (403, "<Code>RequestTimeTooSkewed</Code>", "clock is wrong"),
            (403, "<Code>InvalidAccessKeyId</Code>", "refused the login"),
            (403, "<Message>storage cap exceeded</Message>", "is full"),
            (403, "<Code>AccessDenied</Code>", "denied access"),
            (404, "", "bucket photos does not exist"),
            (301, "<Code>PermanentRedirect</Code>", "another region"),
            (503, "<Code>SlowDown</Code>", "can't reach"),
        ] {
            let target = refusing(1, status, elements);
            let storage = storage::open(&target, Patience::Interactive, Arc::default()).unwrap();

            let error = storage.list(FileKind::Config).unwrap_err().to_string();
            assert!(error.contains(advice), "{elements}: {error}");
        }
    }

    #[test]
    fn region_comes_from_the_server_or_from_its_name() {
        let target = storage::complete(&refusing(2, 400, "<Region>garage</Region>")).unwrap();

        assert_eq!(target.region.as_deref(), Some("garage"));
        assert_eq!(guess_region("https://s3.us-west-004.backblazeb2.com"), "us-west-004");
        assert_eq!(guess_region("https://fsn1.your-objectstorage.com"), "fsn1");
        assert_eq!(guess_region("http://10.0.0.2:9000"), DEFAULT_REGION);
    }
}
