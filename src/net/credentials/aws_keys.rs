//! The keys that sign requests to AWS: either fixed keys from the settings, or the temporary keys of an IAM role.

use std::sync::Arc;

use aws_credential_types::Credentials;
use postrider_config::{ApiProvider, ContentStoreSettings, SesAccount};
use postrider_email::delivery::ProviderName;
use secrecy::{ExposeSecret as _, SecretString};

use super::{CredentialCache, CredentialError, aws_endpoint::environment, aws_role::RoleKeys};
use crate::outbound::{ClientOptions, SettingsError, api_key};

/// The keys of an account at Amazon SES, or of the content store.
pub struct AwsKeys(Keys);

enum Keys {
    Fixed(Arc<Credentials>),
    Role(Arc<CredentialCache<RoleKeys>>),
}

impl AwsKeys {
    pub fn for_ses(name: &ProviderName, settings: &ApiProvider, account: &SesAccount) -> Result<Self, SettingsError> {
        let Some(role) = account.role else {
            return Self::fixed(account.access_key_id.as_deref(), api_key(settings)?, account.session_token.as_ref());
        };
        let keys = RoleKeys::new(role, &account.region, &settings.into(), environment)?;
        Ok(Self(Keys::Role(CredentialCache::new(name.clone(), keys))))
    }

    pub fn for_content_store(settings: &ContentStoreSettings, region: &str) -> Result<Self, SettingsError> {
        let ContentStoreSettings { access_key_id, key, session_token, role, timeout, ca_file, .. } = settings;
        let Some(role) = role else {
            let key = key.as_ref().ok_or_else(|| SettingsError::new("key", "is missing"))?;
            return Self::fixed(access_key_id.as_deref(), key, session_token.as_ref());
        };
        let options = ClientOptions {
            connect_timeout: *timeout,
            timeout: *timeout,
            ca_file: ca_file.as_ref(),
            identity: None,
            proxy: None,
        };
        let keys = RoleKeys::new(*role, region, &options, environment)?;
        Ok(Self(Keys::Role(CredentialCache::new(ProviderName::new("content_store"), keys))))
    }

    fn fixed(id: Option<&str>, key: &SecretString, token: Option<&SecretString>) -> Result<Self, SettingsError> {
        let id = id.ok_or_else(|| SettingsError::new("access_key_id", "is missing"))?;
        let token = token.map(|token| token.expose_secret().to_owned());
        Ok(Self(Keys::Fixed(Arc::new(Credentials::new(id, key.expose_secret(), token, None, "settings")))))
    }

    /// Returns the current keys. A role's keys are requested and renewed as needed.
    pub async fn get(&self) -> Result<Arc<Credentials>, CredentialError> {
        match &self.0 {
            Keys::Fixed(keys) => Ok(keys.clone()),
            Keys::Role(keys) => keys.get().await,
        }
    }

    /// Discards the cached keys of a role, so that the next `get` requests keys again. Does nothing for fixed keys.
    pub fn forget(&self) {
        if let Keys::Role(keys) = &self.0 {
            keys.forget_current();
        }
    }
}
