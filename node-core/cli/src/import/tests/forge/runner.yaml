services:
  runner:
    image: example/forge-runner:3
    environment:
      FORGE_URL: http://server:3000
