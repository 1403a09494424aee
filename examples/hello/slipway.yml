environment:
  - GREETING=Hello from Slipway
services:
  web:
    build: .
    port: 3000
    health: /
