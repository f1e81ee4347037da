# Runs the suites that take too long for a pull request. See docs/development/testing.md.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml
    with:
      targets: >-
        ["test-all", "test-compatibility", "test-plans", "test-postgres", "test-kerberos", "test-deployment",
        "test-applications", "test-datadir", "test-faults", "test-application-faults", "test-endurance", "fuzz",
        "soak", "coverage", "test-retention", "test-undo", "test-history", "audit", "test-integration-3.9", "test-overhead",
        "test-lab"]

  compose:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker compose up --build --wait
      - name: Write a znode through Zooscope, and read it with ZooKeeper's own client
        run: |
          curl --fail http://localhost:8000/readyz
          timeout 120 sh -c 'until docker compose exec -T zooscope zooscope ls /; do sleep 2; done'
          docker compose exec -T zooscope zooscope create /nightly written-by-zooscope --yes
          docker compose exec -T zk1 zkCli.sh get /nightly | grep written-by-zooscope
      - if: failure()
        run: docker compose logs
