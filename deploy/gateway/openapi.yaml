openapi: 3.1.0
info:
  title: Mail gateway for Postrider
  version: 1.1.0
  license:
    name: MIT OR Apache-2.0
    identifier: MIT OR Apache-2.0
  summary: What a gateway must do so that Postrider can send emails through it, with a provider of kind `http`.
  description: |
    Postrider is the client, and your gateway is the server. Postrider posts one email per request to the `url` in its
    settings, which can have any path. Your response decides what happens to the message. Delivery is **at least once**:
    if Postrider cannot know whether you accepted a message, it sends the request again with the same idempotency key.
    Whether a recipient gets an email twice depends on how you handle duplicate keys.

    ## Duplicate keys

    `Idempotency-Key` is the message ID. It is the same in every request for this message, also after a restart, and no
    other message ever has it. A duplicate request arrives seconds to days later. If your first response was lost or
    late, it can arrive while you are still handling the first request.

    1. Store for each key **and recipient** whether you accepted or rejected it. Keep this for at least as long as
       Postrider's setting `idempotency` says. Store it before you respond or, better, in the
       transaction in which you store the email.
    2. Do not send again to a recipient that you accepted or rejected with this key. Give the same answer as the first
       time, with the same `id`.
    3. Handle every other recipient in `recipients` as if the key were new: you deferred it, failed, or were never asked
       to deliver to it. So **never replay a response that left a recipient open** (deferred, 429, 5xx), or the message
       can never be finished.
    4. While you are still handling the first request, respond with 409 and `{"status": "in_progress"}`.

    If your gateway accepts an email either for all its recipients or for none, this is simpler: store the key with your
    response when you accept the email, and give this response to each duplicate request.

    `recipients` can differ between requests with the same key, because it lists only the open ones. Everything else in
    the body is identical byte for byte. Postrider relies on your keys only if its setting `idempotency` is written.
    Without it, messages whose sender wants no duplicates are not sent to you again after an unknown outcome, but need
    manual action.

    ## Recipients

    Deliver to `recipients` and to nobody else: this is the envelope. `to` and `cc` are for the headers, and stay
    complete when only some of the recipients are left. `bcc` is for your information and must not appear in any header.
    Use `internet_message_id` as Message-ID and `date` as Date, so that the recipient's mailbox recognizes a duplicate
    email too.

    ## Checks

    Postrider checks your gateway by a request with the header `Postrider-Check: true`. The body has all fields of an
    email, but `recipients`, `to`, `cc` and `bcc` are empty, and `from` is `check@postrider.invalid`. Each check has its
    own `Idempotency-Key`, which you need not store. Check the token first, send nothing, and respond with 200. A gateway
    that does not know checks can treat them as emails.

    | response to a check | result |
    | --- | --- |
    | 2xx without an error; 400 or 422 with an `error` as below; an error with the scope `sender_domain` | passed |
    | 401 | failed |
    | 2xx with JSON of your own, 429, any other 400 or 422, 500 without `error.class`, an error whose text speaks of recipients, a 4xx whose text speaks of the sender | inconclusive: only an email can tell |
    | 402, 403, 404, 502, 503, 504, and whatever else is MISCONFIGURED or UNAVAILABLE for an email; no response in 15 s | failed |
    | the connection is closed without a response | Postrider sends a GET to the same URL: inconclusive if that gets any response, else failed |

    ## What Postrider does after your response

    The classes are those in Postrider's history and in `GetStatus`.

    | response | class | what happens |
    | --- | --- | --- |
    | 2xx | ACCEPTED | finished, except for recipients for which the body says something else. An empty body or plain text counts too; only your ID is unknown then |
    | 2xx with JSON of your own: a list with entries, `false`, `"ok": false`, an unknown `status`, or no value in `id`, `status` or `recipients` | OUTCOME_UNKNOWN | you do not get the email again. It goes on to another provider unless it has HOLD, and the problem MAPPING_MISSING is raised. The history keeps the start of the body, unless the email is sensitive |
    | 2xx with an error in the body | as its `error.class`, else as 500 | |
    | 2xx with a web page | MISCONFIGURED | the response came from a proxy or a login page |
    | 2xx with an incomplete body | OUTCOME_UNKNOWN | as 504 |
    | 3xx | MISCONFIGURED | redirects are not followed |
    | 400, 422 with an `error.class` | as that class | with `message_rejected`: finished; no other provider is tried. Needs manual action |
    | 400, 422 with an `error` as below, but no class | UNFIT_HERE; MESSAGE_REJECTED if no other provider is left | the next provider is tried immediately. Without one, it needs manual action |
    | 400, 422 with any other body | UNFIT_HERE | the next provider is tried immediately |
    | 401, 403, 407, 511 | MISCONFIGURED | the next provider is tried immediately; you get no traffic for some time, and the log has an error |
    | 404, 405, 406, 410, 411, 415, 421, 426, 501, 505 | MISCONFIGURED | the same: the URL is wrong |
    | 402 | QUOTA_USED_UP | the next provider is tried immediately; you get no traffic for as long as Retry-After says, or a default |
    | 429 | THROTTLED | the same; but with a Retry-After of 1 or 2 seconds, the email usually waits and is posted again |
    | 408, 500 | UNAVAILABLE; OUTCOME_UNKNOWN if the sender wants no duplicates | the next provider is tried immediately; counts as a failure for your circuit breaker |
    | 409 | OUTCOME_UNKNOWN | you get the request again after a delay |
    | 413; other 4xx without Retry-After | UNFIT_HERE | the next provider is tried immediately |
    | other 4xx with Retry-After | THROTTLED | as 429 |
    | 503 that takes 25 s or more and has no `error` of this contract, or in which Envoy reports a reset | as 500 | |
    | 425, any other 503 | UNAVAILABLE | certainly not sent: the next provider is tried immediately; you get no traffic for as long as Retry-After says; counts as a failure for your circuit breaker |
    | 502, 504, other 5xx | OUTCOME_UNKNOWN | you get the request again after a delay; counts as a failure for your circuit breaker |
    | none: timeout, connection lost, unreadable | OUTCOME_UNKNOWN | as 504 |
    | no connection | UNAVAILABLE | as 503 |
    | a certificate that cannot be verified | MISCONFIGURED | as 401 |

    `error.class` in a JSON body overrides the status, except for 3xx. If your gateway knows that it did not send the
    email, it can add `{"error": {"class": "unavailable"}}` to a 502, and Postrider tries the next provider without a
    delay.

    If you answer three different emails in a row with 400 or 422 and no class, your gateway counts as failing until it
    accepts one. Name the class `message_rejected` for an email that no other provider should get.

    `Retry-After` can be in seconds or a date, up to a day. Redirects, cookies and compression are not used. Postrider
    reads up to 64 KiB of a response, until the setting `timeout` has passed (30 s by default, counted from the start of
    the connection). An upload that advances slowly extends that time.
servers:
  - url: https://mail-gateway.example.com
    description: Your gateway. Postrider's setting `url` is the complete URL with its path.
tags:
  - name: emails
    description: Accepting emails.
security:
  - token: []
  - {}
paths:
  /v1/emails:
    post:
      operationId: takeEmail
      tags: [emails]
      summary: Accept an email
      parameters:
        - name: Idempotency-Key
          in: header
          required: true
          description: The message ID, a UUID. It never changes for a message.
          schema: {type: string, format: uuid}
        - name: X-Correlation-ID
          in: header
          description: The correlation ID of the sender. Put it into your logs.
          schema: {type: string}
        - name: Postrider-Check
          in: header
          description: Only in a check, which has no recipients and is not an email.
          schema: {type: string, enum: ['true']}
        - name: traceparent
          in: header
          description: >-
            The span of the attempt (W3C Trace Context), so that your spans belong to the sender's trace.
          schema: {type: string, examples: [00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01]}
        - name: tracestate
          in: header
          description: Vendor-specific parts of the trace context.
          schema: {type: string}
      requestBody:
        required: true
        description: The email, in UTF-8, with a Content-Length.
        content:
          application/json:
            schema: {$ref: '#/components/schemas/Email'}
            examples:
              invoice:
                summary: An invoice with a PDF
                value:
                  message_id: 019adf3c-7a20-7c41-9d0f-6b1e2f3a4b5c
                  internet_message_id: <019adf3c-7a20-7c41-9d0f-6b1e2f3a4b5c@shop.example>
                  date: '2026-12-01T11:38:29Z'
                  recipients:
                    - {index: 0, address: anna@example.com}
                    - {index: 1, address: archive@shop.example}
                  from: {address: billing@shop.example, name: Shop}
                  to: [{address: anna@example.com, name: Анна Петрова}]
                  cc: []
                  bcc: [{address: archive@shop.example}]
                  reply_to: [{address: help@shop.example}]
                  subject: Your invoice
                  text: It is attached.
                  html: <p>It is attached.</p>
                  headers: [{name: X-Campaign, value: none}]
                  tags: [invoice]
                  metadata: {order: '4711'}
                  document_type: INVOICE
                  attachments:
                    - filename: Счёт 4711.pdf
                      content_type: application/pdf
                      disposition: attachment
                      content: JVBERi0xLjcK
              remainder:
                summary: The same key again, for the recipient that is still open
                value:
                  message_id: 019adf3c-7a20-7c41-9d0f-6b1e2f3a4b5c
                  internet_message_id: <019adf3c-7a20-7c41-9d0f-6b1e2f3a4b5c@shop.example>
                  date: '2026-12-01T11:38:29Z'
                  recipients: [{index: 1, address: boris@example.com}]
                  from: {address: billing@shop.example}
                  to: [{address: anna@example.com}, {address: boris@example.com}]
                  cc: []
                  bcc: []
                  reply_to: []
                  subject: Hello
                  text: Hello, both of you.
                  headers: []
                  tags: []
                  metadata: {}
                  attachments: []
      responses:
        '200':
          description: >-
            Accepted, or accepted before with the same key. Any other 2xx means the same. Recipients that the body does
            not name are accepted.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                accepted:
                  x-postrider: ACCEPTED / Healthy
                  value: {"id": "gw-8812", "status": "accepted"}
                partly:
                  summary: One of several recipients does not exist, and one is deferred
                  x-postrider: RECIPIENT_REJECTED / Healthy
                  value: {"id": "gw-8813", "status": "accepted", "recipients": [{"index": 0, "status": "rejected", "code": "550 5.1.1", "detail": "no such user"}, {"index": 1, "status": "deferred", "code": "451 4.7.1", "detail": "greylisted"}]}
                error:
                  summary: Not accepted, whatever the status says. Prefer a response with the matching status
                  x-postrider: UNAVAILABLE / Failing
                  value: {"status": "error", "error": {"class": "unavailable", "code": "QUEUE-7", "detail": "the queue is full"}}
        '202':
          description: Accepted, and sent later. The same as 200.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                accepted:
                  x-postrider: ACCEPTED / Healthy
                  value: {"id": "gw-8812"}
        '400':
          description: >-
            Refused; with the class `message_rejected`, for every provider.
            Nothing was sent, except to recipients that the body names as accepted.
            If the body names rejected recipients, those are finished, and the email is sent again immediately
            for the others.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                message:
                  x-postrider: MESSAGE_REJECTED / Healthy
                  value: {"error": {"class": "message_rejected", "code": "content", "detail": "the text holds a known phishing link"}}
                recipient:
                  x-postrider: RECIPIENT_REJECTED / Healthy
                  value: {"error": {"class": "recipient_rejected", "code": "550 5.1.1", "detail": "no such user"}, "recipients": [{"index": 0, "status": "rejected", "code": "550 5.1.1"}]}
                unfit:
                  summary: Another provider may accept it
                  x-postrider: UNFIT_HERE / Healthy
                  value: {"error": {"class": "unfit_here", "code": "attachment-type", "detail": "no calendars here"}}
        '401':
          description: The token is missing, wrong or expired. 403 means the same.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                token:
                  x-postrider: MISCONFIGURED / Misconfigured
                  value: {"error": {"class": "misconfigured", "code": "token-expired"}}
        '402':
          description: The account's quota is used up. Retry-After says until when.
          headers: {Retry-After: {$ref: '#/components/headers/RetryAfter'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                quota:
                  x-postrider: QUOTA_USED_UP / Cooldown
                  value: {"error": {"class": "quota_used_up", "detail": "10,000 a day"}}
        '403':
          description: Not allowed; with the scope `sender_domain` only for the address in `from`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                domain:
                  x-postrider: MISCONFIGURED / MisconfiguredForSenderDomain
                  value: {"error": {"class": "misconfigured", "scope": "sender_domain", "code": "not-verified"}}
        '409':
          description: >-
            A request with this key is in progress, or the key was used for another email. This response does not say
            whether the message was sent, so Postrider sends the request again with the same key.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                in_progress:
                  x-postrider: OUTCOME_UNKNOWN / Healthy
                  value: {"status": "in_progress"}
                other_payload:
                  x-postrider: OUTCOME_UNKNOWN / Healthy
                  value: {"error": {"class": "outcome_unknown", "code": "key-reused"}}
        '413':
          description: Too large for this gateway. Another provider may accept it.
        '422':
          description: The same as 400.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                message:
                  x-postrider: MESSAGE_REJECTED / Healthy
                  value: {"error": {"code": "subject", "detail": "longer than 998 characters"}}
        '429':
          description: Too many requests. Retry-After says how long to wait.
          headers: {Retry-After: {$ref: '#/components/headers/RetryAfter'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                throttled:
                  x-postrider: THROTTLED / Cooldown
                  value: {"error": {"class": "throttled", "detail": "100 a second"}}
        '500':
          description: >-
            An error in your gateway, probably before it accepted the email. If you know that it did not, respond with
            503. If it may have accepted the email, set the class `outcome_unknown`.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                failed:
                  x-postrider: UNAVAILABLE / Failing
                  value: {"error": {"detail": "null pointer"}}
                unknown:
                  x-postrider: OUTCOME_UNKNOWN / Failing
                  value: {"error": {"class": "outcome_unknown", "detail": "lost the connection to the relay after the data"}}
        '502':
          description: A system behind your gateway failed, and may have accepted the email. 504 means the same.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                unknown:
                  x-postrider: OUTCOME_UNKNOWN / Failing
                  value: {"error": {"detail": "no reply from the relay"}}
        '503':
          description: >-
            Certainly not accepted. Retry-After says how long to wait. A 503 that takes 25 s or more and has no `error`
            of this contract counts like a 500, and so does one in which Envoy reports a reset.
          headers: {Retry-After: {$ref: '#/components/headers/RetryAfter'}}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Answer'}
              examples:
                maintenance:
                  x-postrider: UNAVAILABLE / Failing
                  value: {"error": {"class": "unavailable", "detail": "maintenance until 14:00"}}
        default:
          description: See the table above.
webhooks:
  deliveryEvents:
    post:
      operationId: reportDeliveryEvents
      summary: Report what became of emails (optional)
      description: |
        Your gateway posts this to `/events/NAME` on Postrider's `events.listen`, where NAME is the provider's name in the
        settings. Sign it with the provider's `events.secret`, as Standard Webhooks specifies.
      tags: [emails]
      security: []
      parameters:
        - {name: webhook-id, in: header, required: true, schema: {type: string}}
        - name: webhook-timestamp
          in: header
          required: true
          description: Seconds since 1970, within 5 minutes of Postrider's time.
          schema: {type: integer}
        - name: webhook-signature
          in: header
          required: true
          description: "`v1,` and the HMAC-SHA256 of `ID.TIMESTAMP.BODY` in base64."
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [events]
              properties:
                events:
                  type: array
                  items: {$ref: "#/components/schemas/DeliveryEvent"}
      responses:
        "200":
          description: |
            The readable events are stored. The JSON body has the counts `accepted`, `ignored` and `unreadable`, and
            `errors` with the field and the cause for the first ten unreadable events.
        "400": {description: The body is not a JSON object with `events`.}
        "401": {description: "The signature is missing, wrong or too old."}
        "413": {description: The body is larger than 4 MiB.}
        "503": {description: The events could not be stored. Send them again later.}
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: The setting `token` or `token_file`. Without it, no Authorization header is sent.
  headers:
    RetryAfter:
      description: Seconds, or an HTTP-date (RFC 9110, section 10.2.3). Zero and past dates are ignored.
      schema: {type: string, examples: ['120', 'Tue, 01 Dec 2026 12:00:00 GMT']}
  schemas:
    Email:
      type: object
      description: >-
        Missing fields are left out, never null. Later versions may add fields: ignore those that you do not know.
      required: [message_id, internet_message_id, date, recipients, from, to, cc, bcc, reply_to, subject, headers, tags, metadata, attachments]
      properties:
        message_id:
          type: string
          format: uuid
          description: The message ID, the same as `Idempotency-Key`.
        internet_message_id:
          type: string
          pattern: ^<[^<>@]+@[^<>@]+>$
          description: The value of the header Message-ID.
        date:
          type: string
          format: date-time
          description: >-
            For the header Date, in UTC and whole seconds. It is when Postrider accepted the message, or its send_at if
            that is later, or the Date of an email that was submitted by SMTP.
        recipients:
          type: array
          description: The envelope. Deliver to these and to nobody else. Empty only in a check.
          items: {$ref: '#/components/schemas/Recipient'}
        from: {$ref: '#/components/schemas/Address'}
        to:
          type: array
          description: For the header To.
          items: {$ref: '#/components/schemas/Address'}
        cc:
          type: array
          description: For the header Cc.
          items: {$ref: '#/components/schemas/Address'}
        bcc:
          type: array
          description: Must not appear in any header.
          items: {$ref: '#/components/schemas/Address'}
        reply_to:
          type: array
          description: For the header Reply-To.
          items: {$ref: '#/components/schemas/Address'}
        subject:
          type: string
          description: Can be empty. Contains no line breaks.
        text:
          type: string
          description: The body as plain text.
        html:
          type: string
          description: The body as HTML. It refers to inline attachments by `cid:` and their `content_id`.
        headers:
          type: array
          description: Additional headers, in this order. A name can occur more than once.
          items: {$ref: '#/components/schemas/Header'}
        tags:
          type: array
          description: The tags that the sender set.
          items: {type: string}
        metadata:
          type: object
          description: The metadata that the sender set.
          additionalProperties: {type: string}
        document_type:
          type: string
          pattern: ^[A-Z0-9_]{1,64}$
          description: The document type that the sender set.
        attachments:
          type: array
          description: Files, and images shown inside the HTML.
          items: {$ref: '#/components/schemas/Attachment'}
    Recipient:
      type: object
      required: [index, address]
      properties:
        index:
          type: integer
          minimum: 0
          maximum: 65535
          description: Position in `to`, `cc` and `bcc` together, from 0. It never changes for a message.
        address: {type: string}
    Address:
      type: object
      required: [address]
      properties:
        address:
          type: string
          description: >-
            The domain is in lower case and ASCII (A-labels). The part before the @ can contain other characters (RFC
            6531).
        name:
          type: string
          description: The display name, not encoded and not quoted.
    Header:
      type: object
      required: [name, value]
      properties:
        name: {type: string}
        value:
          type: string
          description: Not encoded. Contains no line breaks.
    Attachment:
      type: object
      required: [filename, content_type, disposition, content]
      properties:
        filename:
          type: string
          description: Not encoded.
        content_type: {type: string}
        disposition:
          type: string
          enum: [attachment, inline]
        content_id:
          type: string
          description: For an inline image, the ID to which `cid:` refers, without angle brackets.
        content:
          type: string
          contentEncoding: base64
          pattern: ^[A-Za-z0-9+/]*={0,2}$
          description: The bytes in base64 (RFC 4648, section 4), without line breaks.
    Answer:
      type: object
      description: Every field can be missing, and so can the whole body.
      properties:
        id:
          type: string
          maxLength: 255
          description: Your ID of the message. The history shows it beside Postrider's message ID.
        status:
          type: string
          description: >-
            The result for the whole message. With `error`, `rejected` or `deferred`, every response is a failure, even a
            2xx.
          enum: [accepted, rejected, deferred, error, in_progress]
        error: {$ref: '#/components/schemas/Error'}
        recipients:
          type: array
          description: Results for single recipients. The result of the message applies to all others.
          items: {$ref: '#/components/schemas/Fate'}
    Error:
      type: object
      description: With an error, every response is a failure, even a 2xx.
      properties:
        class:
          type: string
          description: The class of the error. It overrides the status.
          enum: [recipient_rejected, message_rejected, unfit_here, deferred, unavailable, throttled, quota_used_up, misconfigured, outcome_unknown]
        scope:
          type: string
          description: >-
            For the class `misconfigured`. Only the sender is not set up. Postrider holds back the address in `from`,
            and its whole domain once 20 addresses are refused.
          enum: [sender_domain]
        code:
          type: string
          pattern: ^[A-Za-z0-9._ -]{1,40}$
          description: Your error code. The history, logs and metrics show it, so it must not contain an address.
        detail:
          type: string
          description: An explanation for people. The first 500 characters are kept.
    Fate:
      type: object
      required: [status]
      description: Names the recipient by `index` or by `address`. If both are there, `index` applies.
      properties:
        index: {type: integer, minimum: 0}
        address: {type: string}
        status:
          type: string
          description: With any other value, the outcome for this recipient is unknown.
          enum: [accepted, rejected, deferred]
        code:
          type: string
          pattern: ^[A-Za-z0-9._ -]{1,40}$
          description: The original error code, for example `550 5.1.1`.
        detail: {type: string}
    DeliveryEvent:
      type: object
      required: [id, kind]
      properties:
        id:
          type: string
          description: The same each time you retry this event.
        kind:
          type: string
          enum: [DELIVERED, DELAYED, BOUNCED, COMPLAINED, UNSUBSCRIBED]
          description: Events of other kinds are ignored. DELAYED means that you keep trying, BOUNCED that you gave up.
        message_id:
          type: string
          format: uuid
          description: The `message_id` of the email.
        provider_message_id:
          type: string
          description: The `id` in your response. It is used to find the message if `message_id` is missing.
        occurred_at:
          type: string
          format: date-time
          description: By default, when the event arrives.
        recipient:
          type: string
          description: Leave it out if you are not certain. The event then belongs to the only recipient, or to none.
        code:
          type: string
          description: The SMTP status, such as "550 5.1.1", or a code of your own.
        detail:
          type: string
          description: The text of the receiving server.
        permanent:
          type: boolean
          description: Whether a later email is expected to bounce too. By default, whether the status begins with 5.
        bounce_reason:
          type: string
          enum: [NO_SUCH_ADDRESS, MAILBOX_FULL, BLOCKED, CONTENT, OTHER]
          description: By default found from `code` and `detail`. A permanent NO_SUCH_ADDRESS suppresses the address.
        cause:
          type: string
          enum: [IP, AUTHENTICATION, ACCOUNT]
          description: >-
            Your own fault behind a bounce or a delay, so that another provider may succeed. Give ACCOUNT if you accepted
            the email and do not send for this account or sender. Without one of these values, it is found from `code`
            and `detail`.
