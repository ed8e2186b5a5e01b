# The routes of traefik.yml. Change only the addresses, and add these files:
# /etc/traefik/site.pem (the certificate and key presented to clients) and the cluster's own /etc/traefik/ca.pem.
http:
  routers:
    holdfast:
      rule: PathPrefix(`/`)
      service: holdfast
      tls: {}
  services:
    holdfast:
      loadBalancer:
        serversTransport: holdfast
        servers:
          - url: https://10.0.0.1:7080
          - url: https://10.0.0.2:7080
          - url: https://10.0.0.3:7080
        healthCheck:
          path: /readyz
          interval: 1s
          timeout: 900ms
  serversTransports:
    holdfast:
      # The cluster signs a certificate for any name.
      serverName: holdfast
      rootCAs:
        - /etc/traefik/ca.pem
      forwardingTimeouts:
        dialTimeout: 2s
tls:
  stores:
    default:
      defaultCertificate:
        certFile: /etc/traefik/site.pem
        keyFile: /etc/traefik/site.pem
