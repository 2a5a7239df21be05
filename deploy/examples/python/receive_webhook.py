import base64, hmac, http.client, json, os, sys, threading, time, urllib.error, urllib.request
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

KEY = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))
if not KEY:
    sys.exit("WEBHOOK_SECRET is empty")
ADDRESS = os.getenv("POSTRIDER_ADDRESS") or "http://127.0.0.1:50051"
API_KEY = os.getenv("POSTRIDER_API_KEY")
POLL_FOR_SECONDS = 3600
MAX_POLL_DELAY_SECONDS = 60

def verify(headers: Message, body: bytes) -> bool:
    timestamp = headers["webhook-timestamp"]
    digest = hmac.digest(KEY, f"{headers['webhook-id']}.{timestamp}.".encode() + body, "sha256")
    expected = b"v1," + base64.b64encode(digest)
    signatures = headers.get("webhook-signature", "").encode().split()
    is_signed = any(hmac.compare_digest(given, expected) for given in signatures)
    return is_signed and abs(time.time() - int(timestamp)) <= 300

def get_status(message_id: str) -> dict:
    """The status of the email that you sent, also if the ID is that of a copy."""
    headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {API_KEY}"} if API_KEY else {})
    body = json.dumps({"messageId": message_id}).encode()
    request = urllib.request.Request(f"{ADDRESS}/postrider.v1.EmailService/GetStatus", body, headers)
    with urllib.request.urlopen(request, timeout=20) as response:
        status = json.load(response)
    return get_status(status["copyOf"]) if status.get("copyOf") else status

def follow(message_id: str) -> dict:
    """Polls while the result is pending or Postrider is unavailable, since no further event may come."""
    deadline = time.monotonic() + POLL_FOR_SECONDS
    delay = 1
    while time.monotonic() < deadline:
        try:
            status = get_status(message_id)
            if status["result"] != "EMAIL_RESULT_PENDING":
                return status
        except (OSError, http.client.HTTPException) as error:
            if isinstance(error, urllib.error.HTTPError) and error.code not in (429, 502, 503, 504):
                raise
        time.sleep(delay)
        delay = min(2 * delay, MAX_POLL_DELAY_SECONDS)
    return get_status(message_id)

def handle(message_id: str) -> None:
    try:
        status = follow(message_id)
        # Act on the result here: store it, and tell somebody if it is NOT_ARRIVED, UNKNOWN or still PENDING.
        print(f"{status['messageId']} {status['result']}\n", end="", flush=True)
    except Exception as error:
        print(f"no result for {message_id}: {error!r}", file=sys.stderr)

class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        if not verify(self.headers, body):
            return self.send_error(401)
        event = json.loads(body)
        data = event["data"]
        print(f"{event['type']} {data['message_id']} {json.dumps(data.get('metadata'))}\n", end="", flush=True)
        # The answer must not wait for the result. A restart loses this thread: in your application, store a job here.
        threading.Thread(target=handle, args=[data["message_id"]], daemon=True).start()
        self.send_response(204)
        self.end_headers()

server = ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", 3000))), Receiver)
print(json.dumps({"port": server.server_port}), flush=True)
server.serve_forever()
