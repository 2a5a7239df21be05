// Receives Postrider's webhooks, and asks for the result of each email that they are about.
//
// Reads WEBHOOK_SECRET, PORT, POSTRIDER_ADDRESS and POSTRIDER_API_KEY.
package main

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	maxEventAge  = 5 * time.Minute
	maxBodyBytes = 1 << 20
	pollFor      = time.Hour
	maxPollDelay = time.Minute
)

var (
	address        = cmp.Or(os.Getenv("POSTRIDER_ADDRESS"), "http://127.0.0.1:50051")
	client         = http.Client{Timeout: 20 * time.Second}
	errUnavailable = errors.New("no answer from Postrider")
)

type event struct {
	Type string `json:"type"`
	Data struct {
		MessageID string            `json:"message_id"`
		Metadata  map[string]string `json:"metadata"`
	} `json:"data"`
}

type status struct {
	MessageID string `json:"messageId"`
	CopyOf    string `json:"copyOf"`
	Result    string `json:"result"`
}

// verify checks the signature and the age of a request. The body must be as it has arrived.
func verify(key []byte, header http.Header, body []byte) bool {
	timestamp := header.Get("webhook-timestamp")
	digest := hmac.New(sha256.New, key)
	fmt.Fprintf(digest, "%s.%s.%s", header.Get("webhook-id"), timestamp, body)
	expected := "v1," + base64.StdEncoding.EncodeToString(digest.Sum(nil))
	isSigned := slices.ContainsFunc(strings.Fields(header.Get("webhook-signature")), func(given string) bool {
		return hmac.Equal([]byte(given), []byte(expected))
	})
	seconds, err := strconv.ParseInt(timestamp, 10, 64)
	return isSigned && err == nil && time.Since(time.Unix(seconds, 0)).Abs() <= maxEventAge
}

// getStatus returns the status of the email that you sent, also if the ID is that of a copy.
func getStatus(messageID string) (status, error) {
	var found status
	body, _ := json.Marshal(map[string]string{"messageId": messageID})
	request, err := http.NewRequest("POST", address+"/postrider.v1.EmailService/GetStatus", bytes.NewReader(body))
	if err != nil {
		return found, err
	}
	request.Header.Set("Content-Type", "application/json")
	if key := os.Getenv("POSTRIDER_API_KEY"); key != "" {
		request.Header.Set("Authorization", "Bearer "+key)
	}
	response, err := client.Do(request)
	if err != nil {
		return found, fmt.Errorf("%w: %w", errUnavailable, err)
	}
	defer response.Body.Close()
	if slices.Contains([]int{429, 502, 503, 504}, response.StatusCode) {
		return found, fmt.Errorf("%w: %s", errUnavailable, response.Status)
	}
	if response.StatusCode != http.StatusOK {
		return found, errors.New(response.Status)
	}
	if err := json.NewDecoder(response.Body).Decode(&found); err != nil {
		return found, fmt.Errorf("%w: %w", errUnavailable, err)
	}
	if found.CopyOf != "" {
		return getStatus(found.CopyOf)
	}
	return found, nil
}

// follow polls while the result is pending or Postrider is unavailable, since no further event may come.
func follow(messageID string) (status, error) {
	deadline := time.Now().Add(pollFor)
	for delay := time.Second; ; delay = min(2*delay, maxPollDelay) {
		found, err := getStatus(messageID)
		isOpen := errors.Is(err, errUnavailable) || found.Result == "EMAIL_RESULT_PENDING"
		if !isOpen || time.Now().After(deadline) {
			return found, err
		}
		time.Sleep(delay)
	}
}

func handle(messageID string) {
	found, err := follow(messageID)
	if err != nil {
		log.Printf("no result for %s: %v", messageID, err)
		return
	}
	// Act on the result here: store it, and tell somebody if it is NOT_ARRIVED, UNKNOWN or still PENDING.
	fmt.Println(found.MessageID, found.Result)
}

func receiver(key []byte) http.HandlerFunc {
	return func(response http.ResponseWriter, request *http.Request) {
		body, err := io.ReadAll(http.MaxBytesReader(response, request.Body, maxBodyBytes))
		if err != nil || !verify(key, request.Header, body) {
			response.WriteHeader(http.StatusUnauthorized)
			return
		}
		var received event
		if err := json.Unmarshal(body, &received); err != nil {
			response.WriteHeader(http.StatusBadRequest)
			return
		}
		metadata, _ := json.Marshal(received.Data.Metadata)
		fmt.Println(received.Type, received.Data.MessageID, string(metadata))
		// The answer must not wait for the result. A restart loses this goroutine: in your application, store a job here.
		go handle(received.Data.MessageID)
		response.WriteHeader(http.StatusNoContent)
	}
}

func main() {
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(os.Getenv("WEBHOOK_SECRET"), "whsec_"))
	if err != nil || len(key) == 0 {
		log.Fatal("WEBHOOK_SECRET is empty, or is not base64")
	}
	listener, err := net.Listen("tcp", "127.0.0.1:"+cmp.Or(os.Getenv("PORT"), "3000"))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("{\"port\": %d}\n", listener.Addr().(*net.TCPAddr).Port)
	log.Fatal(http.Serve(listener, receiver(key)))
}
