//! Says when and by which provider an email has left for one recipient.

use postrider_email::{
    delivery::{DeliveryEventKind, ProviderName, Reach},
    message::RecipientIndex,
};
use postrider_store::MessageStatus;
use time::OffsetDateTime;

#[derive(Clone)]
pub struct Departure {
    /// `None` for a confirmation, if several providers can have the email.
    pub provider: Option<ProviderName>,
    /// Whether the email was meant for another provider.
    pub is_by_backup: bool,
    /// When the attempt began.
    pub began_at: OffsetDateTime,
    /// When the provider had accepted it.
    pub ended_at: OffsetDateTime,
    pub provider_message_id: Option<String>,
    /// The time of the first delivery, unless a bounce overrules it.
    pub delivered_at: Option<OffsetDateTime>,
}

impl Departure {
    /// `None` unless a reply, a report or an operator says that a provider has taken the email.
    pub(crate) fn of(message: &MessageStatus, recipient: RecipientIndex) -> Option<Self> {
        let history = message.history();
        let handover = history.handover(recipient)?;
        let own = message.delivery_events.iter().filter(|recorded| recorded.recipient_index == Some(recipient));
        let deliveries = own.map(|recorded| &recorded.event).filter(|event| event.kind == DeliveryEventKind::Delivered);
        Some(Self {
            provider: handover.provider.cloned(),
            is_by_backup: handover.provider.is_some() && handover.provider != history.first_choice(),
            began_at: handover.at,
            ended_at: handover.at + handover.duration,
            provider_message_id: handover.provider_message_id.map(str::to_owned),
            delivered_at: deliveries
                .map(|event| event.at)
                .min()
                .filter(|_| history.reach(recipient) == Reach::Delivered),
        })
    }
}
