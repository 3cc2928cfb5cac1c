# Scrapes one member's node through its TLS proxy. Metrics need an auditor's bearer token, which
# expires after 15 minutes: docs/operations/running.md shows how to renew the file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: cairn
    scheme: https
    authorization:
      credentials_file: /run/cairn/token
    static_configs:
      - targets: [records.example.org]
