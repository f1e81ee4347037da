# Configuration of the documentation site. Build it with `make docs`.
site_name: Zooscope
site_description: A live web dashboard for Apache ZooKeeper
site_dir: build/docs

theme:
  font: false # Use system fonts, so that the site loads nothing from other hosts.
  features:
    - content.code.copy
    - navigation.footer
    - navigation.sections
    - navigation.top
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

# Pages must also be readable in the repository, so use only syntax that GitHub renders.
markdown_extensions:
  - tables
  - md_in_html
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true
      # Generate the same heading anchors as GitHub.
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}

validation:
  links:
    not_found: warn
    anchors: warn

nav:
  - Home: index.md
  - Get started: get-started.md
  - FAQ: faq.md
  - User guide:
      - guide/overview.md
      - guide/command-line.md
      - guide/events.md
      - guide/time-travel.md
      - guide/applications.md
      - guide/znodes.md
      - guide/filtered-delete.md
      - guide/history.md
      - guide/post-mortems.md
      - guide/export-import.md
      - guide/directories.md
      - guide/usage.md
      - guide/decoders.md
      - guide/recognizers.md
      - guide/servers.md
      - guide/health.md
      - guide/outage.md
      - guide/reconfiguration.md
      - guide/sessions.md
      - guide/tracing.md
      - guide/debug-a-client.md
  - Operations:
      - operations/clusters.md
      - operations/deployment.md
      - operations/upgrades.md
      - operations/prereleases.md
      - operations/authentication.md
      - operations/teams.md
      - operations/sso.md
      - operations/visibility.md
      - operations/data-safety.md
      - operations/health.md
      - operations/alerts.md
      - operations/metrics.md
      - operations/high-availability.md
      - operations/overhead.md
      - operations/on-demand.md
      - operations/backups.md
      - operations/migration.md
      - operations/data-directory.md
      - operations/troubleshooting.md
  - Teaching:
      - teaching/lesson.md
      - teaching/self-study.md
      - teaching/scenarios.md
      - teaching/lab.md
      - teaching/messages.md
      - teaching/workload.md
  - Reference:
      - reference/configuration.md
      - reference/api.md
      - reference/curl.md
      - reference/protocol.md
      - reference/export-format.md
      - reference/cli.md
      - reference/compatibility.md
  - Development:
      - development/architecture.md
      - development/recipes.md
      - development/design-decisions.md
      - development/front-end.md
      - development/glossary.md
      - development/testing.md
      - development/benchmarks.md
      - development/fault-tests.md
      - development/documentation.md
      - development/releasing.md
