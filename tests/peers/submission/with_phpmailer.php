<?php
// Sends the invoice with PHPMailer. `clients.rs` describes the environment.
require 'libphp-phpmailer/autoload.php';

$mail = new PHPMailer\PHPMailer\PHPMailer(exceptions: true);
$mail->isSMTP();
$mail->Host = '127.0.0.1';
$mail->Port = (int) getenv('PORT');
$mail->SMTPSecure = ['none' => '', 'starttls' => 'tls', 'implicit' => 'ssl'][getenv('SECURITY')];
$mail->SMTPAuth = true;
$mail->Username = 'shop';
$mail->Password = getenv('POSTRIDER_API_KEY');

$mail->CharSet = 'UTF-8';
$mail->setFrom('shop@shop.example', 'Bücher & Co');
$mail->addAddress('ada@example.com');
$mail->addCC('anna@example.com');
$mail->addBCC('archive@shop.example');
$mail->Subject = getenv('SUBJECT');
$mail->isHTML();
$mail->Body = getenv('HTML');
$mail->AltBody = getenv('TEXT');
$mail->addAttachment('invoice.pdf');
$mail->send();
