// Sends invoice.eml with Go's net/smtp, which uses STARTTLS if it is offered. `clients.rs` describes the environment.
package main

import (
	"log"
	"net/smtp"
	"os"
)

func main() {
	message, err := os.ReadFile("invoice.eml")
	if err != nil {
		log.Fatal(err)
	}
	auth := smtp.PlainAuth("", "shop", os.Getenv("POSTRIDER_API_KEY"), "127.0.0.1")
	to := []string{"ada@example.com", "anna@example.com", "archive@shop.example"}
	if err := smtp.SendMail("127.0.0.1:"+os.Getenv("PORT"), auth, "shop@shop.example", to, message); err != nil {
		log.Fatal(err)
	}
}
