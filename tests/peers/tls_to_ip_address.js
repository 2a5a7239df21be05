// Lets grpc-js call an IP address over TLS. It passes the address as the server's name (SNI), which Node.js refuses.
// Without that name, Node.js checks the certificate against the address.
"use strict";

const { isIP } = require("node:net");
const tls = require("node:tls");

const { connect } = tls;
tls.connect = ({ servername, ...options }, listener) =>
  connect(isIP(servername) ? options : { servername, ...options }, listener);
