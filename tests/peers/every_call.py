"""A client on grpcio that makes every call of both services, over TLS and compressed.
Arguments: ADDRESS FOLDER CA_FILE KEY

Needs a provider that rejects recipients at bad.example. It makes the same calls as every_call.js.
"""
import sys
import time

import stubs  # First: it makes the modules below.
import grpc
from error_details_pb2 import BadRequest, ErrorInfo, Status
from google.protobuf.timestamp_pb2 import Timestamp
from postrider.v1 import email_pb2 as words
from postrider.v1 import email_service_pb2 as email
from postrider.v1 import operator_service_pb2 as operator
from postrider.v1.email_service_pb2_grpc import EmailServiceStub
from postrider.v1.operator_service_pb2_grpc import OperatorServiceStub

deadline = 30
ca_file, key = sys.argv[3:]


class Calls:
    """The calls of a service, each with the key and a deadline. Remembers which were made."""

    def __init__(self, stub, description):
        self.stub, self.left = stub, {method.name for method in description.methods_by_name.values()}

    def __getattr__(self, name):
        self.left.discard(name)
        method = getattr(self.stub, name)
        return lambda request: method(request, timeout=deadline, metadata=[("authorization", f"Bearer {key}")])


def refusal(call):
    """What a client reads of a refusal: the code, the reason, the fields."""
    try:
        call()
    except grpc.RpcError as error:
        status = Status.FromString(dict(error.trailing_metadata())["grpc-status-details-bin"])
        info, wrong = ErrorInfo(), BadRequest()
        for detail in status.details:
            detail.Unpack(info) or detail.Unpack(wrong)
        return error.code().name, info.reason, [violation.field for violation in wrong.field_violations]


def request(recipient, **more):
    content = words.Email(
        to=[words.Mailbox(address=recipient)],
        subject="Счёт",
        text="Во вложении.",
        **{"from": words.Mailbox(address="billing@shop.example")},
    )
    return email.SendEmailRequest(email=content, **more)


def statuses(emails, message_id):
    """Watches a message until the stream ends."""
    changes = emails.WatchStatus(email.WatchStatusRequest(message_id=message_id, until_failed=True))
    return [words.Status.Name(change.message.status) for change in changes]


def another(message_id):
    """An id of no message."""
    return message_id[:-1] + ("1" if message_id[-1] == "0" else "0")


def equal(found, expected):
    assert found == expected, f"{found} instead of {expected}"


def send_and_ask(emails):
    sent = emails.SendEmail(request("anna@example.com")).message_id
    equal(statuses(emails, sent)[-1], "STATUS_SUCCESS_SENT")
    told = emails.GetStatus(email.GetStatusRequest(message_id=sent))
    equal([event.provider for event in told.events], ["gateway"])

    tomorrow = Timestamp(seconds=int(time.time()) + 86400)
    batch = [request("anna@example.com", send_at=tomorrow), request("nobody"), request("anna@bad.example")]
    waiting, refused, failing = emails.SendEmailBatch(email.SendEmailBatchRequest(requests=batch)).results
    equal([violation.field for violation in refused.error.field_violations], ["email.to[0].address"])
    waiting, failed = waiting.response.message_id, failing.response.message_id
    equal(statuses(emails, failed)[-1], "STATUS_FAILED_NOT_RETRYABLE")

    unknown = another(sent)
    asked = emails.BatchGetStatus(email.BatchGetStatusRequest(message_ids=[waiting, unknown, sent]))
    equal([message.message_id for message in asked.messages], [waiting, sent])
    equal(list(asked.not_found), [unknown])
    return sent, waiting, failed


def operate(operators, sent, waiting, failed):
    page = operators.ListMessages(operator.ListMessagesRequest(page_size=2))
    rest = operators.ListMessages(operator.ListMessagesRequest(page_size=2, page_token=page.next_page_token))
    equal({message.message_id for message in [*page.messages, *rest.messages]}, {sent, waiting, failed})
    whole = operators.GetMessage(operator.GetMessageRequest(message_id=sent))
    equal((whole.client, whole.request.email.subject), ("shop", "Счёт"))
    counts = operators.GetOverview(operator.GetOverviewRequest()).counts
    equal({words.Status.Name(row.status): row.count for row in counts}["STATUS_SUCCESS_SENT"], 1)

    extra = operator.ResendMessageRequest(message_id=sent, to="a@example.com", extra=True, dry_run=True)
    planned = operators.ResendMessage(extra)
    equal(list(planned.recipients), ["a@example.com"])
    of_shop = operator.MessageFilter(client="shop")
    equal(operators.ResendMessages(operator.ResendMessagesRequest(filter=of_shop, dry_run=True)).other_skipped, 2)

    selection = operator.MessageSelection(ids=operator.MessageIds(message_ids=[sent, waiting, failed]))
    equal(operators.RetryMessages(operator.RetryMessagesRequest(selection=selection)).count, 1)
    equal(operators.CancelMessages(operator.CancelMessagesRequest(selection=selection, dry_run=True)).count, 2)

    drain = operator.SetProviderModeRequest(provider="gateway", mode=operator.PROVIDER_MODE_DRAIN)
    equal(operators.SetProviderMode(drain).provider.mode, operator.PROVIDER_MODE_DRAIN)
    [provider] = operators.ListProviders(operator.ListProvidersRequest()).providers
    equal((provider.name, provider.mode), ("gateway", operator.PROVIDER_MODE_DRAIN))
    [test] = operators.TestProvider(operator.TestProviderRequest(provider="gateway")).tests
    equal((test.failed, test.steps[0].result), (False, operator.TEST_STEP_RESULT_PASSED))
    full = operator.TestProviderRequest(provider="gateway", full=True, to="ops@example.org")
    setattr(full, "from", "shop@example.com")
    [test] = operators.TestProvider(full).tests
    equal(operators.GetTestDelivery(operator.GetTestDeliveryRequest(message_id=test.full_email_id)).awaited, False)
    lane = operator.SetLaneModeRequest(chain="default", priority=words.PRIORITY_BULK, client="shop", paused=True)
    equal(operators.SetLaneMode(lane).paused, True)
    lanes = operators.ListLanes(operator.ListLanesRequest()).lanes
    equal([(lane.client, lane.paused) for lane in lanes if lane.priority == words.PRIORITY_BULK], [("shop", True)])
    problems = operators.ListProblems(operator.ListProblemsRequest()).problems
    equal([problem.subject["client"] for problem in problems if problem.code == "LANE_PAUSED"], ["shop"])


def suppress(operators):
    equal(operators.AddSuppression(operator.AddSuppressionRequest(address="gone@example.com")).added, True)
    exported = operators.ExportSuppressions(operator.ExportSuppressionsRequest()).csv
    equal(operators.RemoveSuppression(operator.RemoveSuppressionRequest(address="gone@example.com")).removed, 1)
    equal(operators.ImportSuppressions(operator.ImportSuppressionsRequest(csv=exported)).added, 1)
    [entry] = operators.ListSuppressions(operator.ListSuppressionsRequest()).suppressions
    equal((entry.address, entry.reason), ("gone@example.com", operator.SUPPRESSION_REASON_MANUAL))
    equal(operators.RemoveSuppressions(operator.RemoveSuppressionsRequest(addresses=[entry.address])).removed, 1)


with open(ca_file, "rb") as file:
    credentials = grpc.ssl_channel_credentials(file.read())
with grpc.secure_channel(stubs.address, credentials, compression=grpc.Compression.Gzip) as channel:
    emails = Calls(EmailServiceStub(channel), email.DESCRIPTOR.services_by_name["EmailService"])
    operators = Calls(OperatorServiceStub(channel), operator.DESCRIPTOR.services_by_name["OperatorService"])
    sent, waiting, failed = send_and_ask(emails)
    operate(operators, sent, waiting, failed)
    equal(emails.CancelEmail(email.CancelEmailRequest(message_id=waiting)).status, words.STATUS_CANCELED)
    [start] = emails.StreamEvents(email.StreamEventsRequest(until_caught_up=True))
    equal(list(emails.StreamEvents(email.StreamEventsRequest(cursor=start.cursor, until_caught_up=True))), [start])
    equal(list(operators.ListRefusedEmails(operator.ListRefusedEmailsRequest(search="no such email")).emails), [])
    equal(operators.ExportMessages(operator.ExportMessagesRequest()).csv.decode("utf-8-sig")[:8], "time_utc")
    *_, summed = operators.GetReport(operator.GetReportRequest(group_by=["client"]))
    equal([list(row.groups) for row in summed.report.rows], [["shop"]])
    equal(operators.MarkRefusedEmailsSeen(operator.MarkRefusedEmailsSeenRequest(client="nobody")).count, 0)
    equal(list(operators.ListFailedWebhooks(operator.ListFailedWebhooksRequest()).webhooks), [])
    equal(operators.RetryWebhooks(operator.RetryWebhooksRequest(client="shop")).count, 0)
    selection = operator.MessageSelection(ids=operator.MessageIds(message_ids=[sent]))
    equal(operators.ConfirmMessages(operator.ConfirmMessagesRequest(selection=selection, dry_run=True)).count, 0)
    equal(operators.ReleaseRestoredMessages(operator.ReleaseRestoredMessagesRequest()).count, 0)

    equal(refusal(lambda: emails.SendEmail(request("nobody"))),
          ("INVALID_ARGUMENT", "INVALID_REQUEST", ["email.to[0].address"]))
    equal(refusal(lambda: list(emails.WatchStatus(email.WatchStatusRequest(message_id=another(sent))))),
          ("NOT_FOUND", "MESSAGE_NOT_FOUND", []))
    equal(refusal(lambda: operators.TestAlerts(operator.TestAlertsRequest())),
          ("INVALID_ARGUMENT", "INVALID_REQUEST", ["alerts"]))
    equal(operators.EraseMessages(operator.EraseMessagesRequest(address="anna@example.com")).count, 2)
    suppress(operators)
    stranger = EmailServiceStub(channel)
    equal(refusal(lambda: stranger.SendEmail(request("anna@example.com"), timeout=deadline)),
          ("UNAUTHENTICATED", "CREDENTIALS_MISSING", []))
    equal((emails.left, operators.left), (set(), set()))
