// Sends the email of an invoice through Postrider, and follows it: shop INVOICE[:REVISION] RECIPIENT [PDF]
//
// Reads POSTRIDER_ADDRESS, POSTRIDER_CA_FILE and POSTRIDER_API_KEY.
package main

//go:generate go build -o bin/ tool
//go:generate protoc -I proto --plugin=bin/protoc-gen-go --plugin=bin/protoc-gen-go-grpc --go_out=. --go-grpc_out=. postrider/v1/email.proto postrider/v1/email_service.proto postrider/v1/operator_service.proto

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log"
	"net/url"
	"os"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	postriderv1 "shop/postrider/v1"
)

//go:embed proto/service-config.json
var serviceConfig string

// callTimeout covers the wait for a connection, and all attempts.
const callTimeout = 20 * time.Second

// pollFor limits the wait for a result, since an email can be pending for hours while its providers are down.
const pollFor = 5 * time.Minute

const maxPollDelay = 30 * time.Second

// apiKey is sent with every call.
type apiKey string

func (key apiKey) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"authorization": "Bearer " + string(key)}, nil
}

// RequireTransportSecurity is false, since an address with http:// has no TLS.
func (apiKey) RequireTransportSecurity() bool { return false }

// connect returns a connection for the whole application. It reconnects and retries by itself.
func connect() (*grpc.ClientConn, error) {
	address := os.Getenv("POSTRIDER_ADDRESS")
	if address == "" {
		address = "http://127.0.0.1:50051"
	}
	target, err := url.Parse(address)
	// By default, the delay between attempts to connect grows to two minutes.
	reconnect := backoff.DefaultConfig
	reconnect.MaxDelay = 2 * time.Second
	options := []grpc.DialOption{
		grpc.WithDefaultServiceConfig(serviceConfig),
		// A larger request is not retried. The default is 256 KiB.
		grpc.WithDefaultCallOptions(grpc.MaxRetryRPCBufferSize(40 << 20)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: reconnect, MinConnectTimeout: callTimeout}),
		// Without pings, calls keep using the connection to a machine that has vanished.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 30 * time.Second}),
	}
	switch {
	case err == nil && target.Scheme == "https":
		tls := credentials.NewTLS(nil)
		if file := os.Getenv("POSTRIDER_CA_FILE"); file != "" {
			if tls, err = credentials.NewClientTLSFromFile(file, ""); err != nil {
				return nil, err
			}
		}
		options = append(options, grpc.WithTransportCredentials(tls))
	case err == nil && target.Scheme == "http":
		options = append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))
	default:
		return nil, errors.New("POSTRIDER_ADDRESS must begin with https:// or http://")
	}
	if key := os.Getenv("POSTRIDER_API_KEY"); key != "" {
		options = append(options, grpc.WithPerRPCCredentials(apiKey(key)))
	}
	return grpc.NewClient("dns:///"+target.Host, options...)
}

// send returns the message ID. The idempotency key makes retries safe.
func send(emails postriderv1.EmailServiceClient, request *postriderv1.SendEmailRequest) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	response, err := emails.SendEmail(ctx, request)
	if status.Code(err) == codes.AlreadyExists {
		// An earlier call with this key was accepted, for example with a PDF that was rendered at another time.
		for _, detail := range status.Convert(err).Details() {
			if earlier, ok := detail.(*errdetails.ResourceInfo); ok {
				log.Printf("%s was accepted earlier with other content, so this is not sent", earlier.ResourceName)
				return earlier.ResourceName, nil
			}
		}
	}
	return response.GetMessageId(), err
}

// follow polls until the message is not pending, or pollFor has passed. A pending email can still be sent.
// It keeps polling during an outage of Postrider, and returns the last error if the time runs out.
func follow(emails postriderv1.EmailServiceClient, messageID string) (postriderv1.EmailResult, error) {
	deadline := time.Now().Add(pollFor)
	for delay := time.Second; ; delay = min(2*delay, maxPollDelay) {
		ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
		message, err := emails.GetStatus(ctx, &postriderv1.GetStatusRequest{MessageId: messageID})
		cancel()
		askAgain := message.GetResult() == postriderv1.EmailResult_EMAIL_RESULT_PENDING || isRetryable(err)
		if !askAgain || time.Now().After(deadline) {
			return message.GetResult(), err
		}
		time.Sleep(delay)
	}
}

// isRetryable says whether the same call may succeed later.
func isRetryable(err error) bool {
	code := status.Code(err)
	return code == codes.Unavailable || code == codes.DeadlineExceeded || code == codes.ResourceExhausted
}

// violations are what is wrong with the request, by field.
func violations(err error) []*errdetails.BadRequest_FieldViolation {
	for _, detail := range status.Convert(err).Details() {
		if badRequest, ok := detail.(*errdetails.BadRequest); ok {
			return badRequest.FieldViolations
		}
	}
	return nil
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: shop INVOICE[:REVISION] RECIPIENT [PDF]")
	}
	invoice, revision, _ := strings.Cut(os.Args[1], ":")
	if revision == "" {
		revision = "1"
	}
	recipient := os.Args[2]
	connection, err := connect()
	if err != nil {
		log.Fatal(err)
	}
	defer connection.Close()

	request := &postriderv1.SendEmailRequest{
		// No address in the key: erasing the person would delete such a key, and a retry would mail them again.
		// To send an invoice to a corrected address, raise its revision.
		IdempotencyKey: "invoice-" + invoice + ":" + revision,
		Email: &postriderv1.Email{
			From:         &postriderv1.Mailbox{Address: "billing@shop.example", Name: "Shop"},
			To:           []*postriderv1.Mailbox{{Address: recipient}},
			Subject:      "Your invoice " + invoice,
			Text:         "It is attached.",
			DocumentType: "INVOICE",
		},
	}
	if len(os.Args) > 3 {
		pdf, err := os.ReadFile(os.Args[3])
		if err != nil {
			log.Fatal(err)
		}
		request.Email.Attachments = []*postriderv1.Attachment{{Filename: invoice + ".pdf", Content: pdf}}
	}
	emails := postriderv1.NewEmailServiceClient(connection)
	messageID, err := send(emails, request)
	if err != nil {
		for _, violation := range violations(err) {
			fmt.Printf("%s: %s\n", violation.Field, violation.Description)
		}
		log.Fatal(err)
	}
	fmt.Println(messageID)

	result, err := follow(emails, messageID)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result)
	if result != postriderv1.EmailResult_EMAIL_RESULT_SENT && result != postriderv1.EmailResult_EMAIL_RESULT_DELIVERED {
		os.Exit(1)
	}
}
