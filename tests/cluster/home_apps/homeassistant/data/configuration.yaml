recorder:

http:
  # These settings are those of docs/how-to/own-domain.md.
  use_x_forwarded_for: true
  trusted_proxies:
    - 127.0.0.1
    - 10.77.0.1
    - 10.77.0.2

  # If Covey causes a single failed login, its address is banned, and the clients fail.
  ip_ban_enabled: true
  login_attempts_threshold: 1
