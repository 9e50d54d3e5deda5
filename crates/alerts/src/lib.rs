//! Sends problems to webhooks and by mail.
