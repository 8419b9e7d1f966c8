recorder:
history:

# A sensor that keeps the database busy, as the devices of a real home do.
template:
  - trigger: [{ platform: time_pattern, seconds: /10 }]
    sensor: [{ name: power, state: "{{ range(100, 900) | random }}" }]
