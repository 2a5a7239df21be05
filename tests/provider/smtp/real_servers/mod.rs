//! One list of behaviours, for the whole service with default settings in front of four real mail servers.
//!
//! Each behaviour is a function of `behaviours`. The list gives each server the settings that turn on the limit in
//! question, or says why the server is left out.

mod behaviours;
mod sendmail;
mod site;

/// Makes a module of each behaviour, with a test for each server that has it.
macro_rules! list {
    ($($behaviour:ident {
        exim $exim:ident $exim_text:literal,
        opensmtpd $opensmtpd:ident $opensmtpd_text:literal,
        haraka $haraka:ident $haraka_text:literal,
        postfix $postfix:ident $postfix_text:literal,
    })*) => {$(
        mod $behaviour {
            list!($exim $exim_text, $behaviour, exim, Exim);
            list!($opensmtpd $opensmtpd_text, $behaviour, opensmtpd, OpenSmtpd);
            list!($haraka $haraka_text, $behaviour, haraka, Haraka);
            list!($postfix $postfix_text, $behaviour, postfix, Postfix);
        }
    )*};
    (with $settings:literal, $behaviour:ident, $name:ident, $software:ident) => {
        #[tokio::test]
        #[ignore = "needs mail servers and root"]
        async fn $name() {
            let software = postrider_test_support::mail_server::Software::$software;
            super::behaviours::$behaviour(super::site::Relay { software, settings: $settings }).await;
        }
    };
    (left_out $reason:literal, $($rest:ident),*) => {};
}

list! {
    a_burst_and_then_steady_traffic_are_delivered_in_time {
        exim with "",
        opensmtpd with "",
        haraka with "",
        postfix with "",
    }
    a_limit_of_emails_for_each_session_delays_none {
        exim with "smtp_accept_max_per_connection = 5",
        opensmtpd with "smtp limit max-mails 5",
        // Haraka counts the recipients of the whole session.
        haraka with "limit.ini [recipients] enabled=true max=5",
        postfix left_out "it does not count the emails of a session",
    }
    a_limit_of_recipients_delays_none {
        exim with "recipients_max = 10",
        opensmtpd with "smtp limit max-rcpt 10",
        // By default, Haraka itself would wait 3 s before each of its 20 refusals.
        haraka with "limit.ini tarpit_delay=0 [recipients] enabled=true max=10",
        postfix with "smtpd_recipient_limit = 10",
    }
    a_limit_of_connections_is_no_outage {
        exim with "smtp_accept_max = 3",
        opensmtpd left_out "only its file descriptors limit its connections",
        haraka left_out "it needs Redis to count connections",
        postfix with "smtpd_client_connection_count_limit = 3\nsmtpd_client_event_limit_exceptions =",
    }
    a_limit_of_errors_delays_no_other_email {
        // By default, Exim ends a session that has sent RSET too often.
        exim with "",
        opensmtpd left_out "it does not count refused recipients",
        haraka left_out "it counts only malformed commands as errors",
        postfix with "smtpd_hard_error_limit = 3",
    }
    an_email_above_the_size_limit_takes_the_backup_alone {
        exim with "message_size_limit = 20000",
        opensmtpd with "smtp max-message-size 20000",
        haraka with "connection.ini [max] bytes=20000",
        postfix with "message_size_limit = 20000",
    }
    an_idle_timeout_delays_no_email {
        exim with "smtp_receive_timeout = 2s",
        opensmtpd left_out "its timeout is fixed at five minutes",
        haraka with "smtp.ini inactivity_timeout=2",
        postfix with "smtpd_timeout = 2s",
    }
    the_backup_delivers_if_relaying_is_denied {
        exim with "MAIN_RELAY_NETS = 192.0.2.1",
        opensmtpd with "match from local for any reject",
        haraka with "relay no",
        postfix with "mynetworks = 192.0.2.1",
    }
    denied_relaying_without_a_backup_is_a_critical_problem {
        exim with "MAIN_RELAY_NETS = 192.0.2.1",
        opensmtpd with "match from local for any reject",
        haraka with "relay no",
        postfix with "mynetworks = 192.0.2.1",
    }
    an_unknown_recipient_delays_nobody_else {
        exim with "",
        opensmtpd with "",
        haraka with "",
        postfix with "",
    }
    many_unknown_recipients_delay_nobody_else {
        exim with "",
        opensmtpd with "",
        haraka with "",
        postfix with "",
    }
    emails_wait_for_a_restart {
        exim with "",
        opensmtpd with "",
        haraka with "",
        postfix with "",
    }
    its_bounce_email_is_read_as_a_bounce {
        exim with "",
        opensmtpd with "",
        haraka with "",
        postfix with "",
    }
}
