# Traefik 3.7 or later in front of one cluster: the static configuration. holdfast.yml has the routes.
global:
  checkNewVersion: false
entryPoints:
  holdfast:
    address: ":443"
    http:
      # An item's key is a part of the path. By default, Traefik would change a//b to a/b.
      sanitizePath: false
      # Keys may contain these characters.
      encodedCharacters:
        allowEncodedSlash: true
        allowEncodedBackSlash: true
        allowEncodedSemicolon: true
        allowEncodedPercent: true
        allowEncodedQuestionMark: true
        allowEncodedHash: true
providers:
  file:
    filename: /etc/traefik/holdfast.yml
