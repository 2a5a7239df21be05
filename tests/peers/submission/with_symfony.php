<?php
// Sends the invoice with Symfony Mailer, which uses STARTTLS if it is offered. `clients.rs` describes the environment.
require 'Symfony/Component/Mailer/autoload.php';

use Symfony\Component\Mailer\Transport;
use Symfony\Component\Mime\Email;

$email = (new Email())
    ->from('Bücher & Co <shop@shop.example>')
    ->to('ada@example.com')
    ->cc('anna@example.com')
    ->bcc('archive@shop.example')
    ->subject(getenv('SUBJECT'))
    ->text(getenv('TEXT'))
    ->html(getenv('HTML'))
    ->attachFromPath('invoice.pdf');

$scheme = getenv('SECURITY') === 'implicit' ? 'smtps' : 'smtp';
Transport::fromDsn("$scheme://shop:" . getenv('POSTRIDER_API_KEY') . '@127.0.0.1:' . getenv('PORT'))->send($email);
