//! Chooses the form in which a provider gets a submitted email: the original if it can carry that, else the converted
//! form. Other emails have only one form.

use std::sync::Arc;

use tokio::{sync::OnceCell, task::spawn_blocking};

use super::{Capabilities, MissingCapability, OtherRecipients, Submission};
use crate::{
    eml,
    message::{ConversionError, Email, Message, RecipientIndex, Requirement},
};

/// Larger originals are converted on a blocking thread, so that they do not delay other messages.
const LARGE_BYTES: u64 = 256 * 1024;

/// The converted form of one message, made when it is first needed. Clones share it, and all calls must pass the same
/// message.
#[derive(Clone, Default)]
pub struct ConversionCache(Arc<OnceCell<Result<Arc<Message>, ConversionError>>>);

impl ConversionCache {
    /// Converts the message if a provider with these capabilities needs that.
    pub async fn prepare(&self, message: &Arc<Message>, capabilities: &Capabilities) {
        if needs_conversion(&message.email, capabilities.originals) {
            self.get_or_convert(message).await;
        }
    }

    /// Like [`Capabilities::missing`], for the form that the provider gets. Until that is [prepared](Self::prepare),
    /// nothing counts as missing.
    pub fn missing(
        &self,
        message: &Message,
        capabilities: &Capabilities,
        offered: &[RecipientIndex],
        others: OtherRecipients,
    ) -> Option<MissingCapability> {
        if !needs_conversion(&message.email, capabilities.originals) {
            return capabilities.missing(&message.email, offered, others);
        }
        match self.0.get()? {
            Ok(converted) => capabilities.missing(&converted.email, offered, others),
            Err(error) => Some((*error).into()),
        }
    }

    async fn get_or_convert(&self, message: &Arc<Message>) -> &Result<Arc<Message>, ConversionError> {
        // Boxed, so that the futures of all other messages stay small.
        Box::pin(self.0.get_or_init(|| convert(message.clone()))).await
    }
}

impl Submission {
    /// Replaces the message by its converted form, unless the provider carries it as it is. `originals` is as in
    /// [`Capabilities`]. Every adapter calls this before it reads the email.
    pub(super) async fn choose_form(&mut self, originals: Option<Requirement>) -> Result<(), ConversionError> {
        if needs_conversion(&self.message.email, originals) {
            self.message = self.conversion.get_or_convert(&self.message).await.clone()?;
        }
        Ok(())
    }
}

/// What each of these providers lacks to carry an email to all of its recipients, in their order; `None` if one of them
/// lacks nothing. Converts the email, on this thread, only if none of them carries the original.
pub fn missing_at_all<'a>(
    email: &Email,
    providers: impl Iterator<Item = &'a Capabilities> + Clone,
) -> Option<Vec<MissingCapability>> {
    let all: Vec<RecipientIndex> = email.recipients().map(|(recipient, _)| recipient).collect();
    let missing = |can: &Capabilities, form: &Email| can.missing(form, &all, OtherRecipients::Refused);
    if providers.clone().any(|can| !needs_conversion(email, can.originals) && missing(can, email).is_none()) {
        return None;
    }
    let mut converted = None;
    let missing_for_its_form = |can: &Capabilities| {
        if !needs_conversion(email, can.originals) {
            return missing(can, email);
        }
        match converted.get_or_insert_with(|| eml::convert(email)) {
            Ok(converted) => missing(can, converted),
            Err(error) => Some((*error).into()),
        }
    };
    providers.map(missing_for_its_form).collect()
}

/// Whether the email was submitted, and its original requires more than a provider supports.
pub(super) fn needs_conversion(email: &Email, originals: Option<Requirement>) -> bool {
    email.original().is_some_and(|original| originals.is_none_or(|supported| original.requirement > supported))
}

async fn convert(message: Arc<Message>) -> Result<Arc<Message>, ConversionError> {
    let is_large = message.email.content_bytes() > LARGE_BYTES;
    let convert = move || Ok(Arc::new(Message { email: eml::convert(&message.email)?, ..Message::clone(&message) }));
    match is_large {
        true => spawn_blocking(convert).await.unwrap_or(Err(ConversionError::Invalid("its parts cannot be read"))),
        false => convert(),
    }
}
