# Proposes updates once a month: one pull request for all compatible ones, and one for each major version.
version: 2
updates:
  - package-ecosystem: cargo
    directory: /
    schedule:
      interval: monthly
    allow:
      - dependency-type: all
    groups:
      compatible:
        update-types: [minor, patch]
        # Its later versions deprecate the provider for ring, which would fail the lints of the whole group.
        exclude-patterns: [rustls]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
