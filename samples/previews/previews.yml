# A GitHub Actions workflow: copy it to .github/workflows/. See docs/deploy/previews.md for the variables.
name: previews
on:
  pull_request:
    types: [opened, reopened, synchronize]
  # GitHub sends no pull_request event while a request has a conflict, not even when it is closed.
  pull_request_target:
    types: [closed]

# The runs of one pull request must not overlap, or a late deployment could outlive its removal.
concurrency: preview-${{ github.event.number }}

permissions:
  contents: read

jobs:
  preview:
    # Pull requests from forks and from Dependabot get no secrets, and so no preview.
    if: >-
      github.event.pull_request.head.repo.full_name == github.repository
      && github.event.pull_request.user.login != 'dependabot[bot]'
    runs-on: ubuntu-latest
    env:
      PR: ${{ github.event.number }}
      RELEASE: ${{ vars.SWARMNET_RELEASE }}
      SWARMNET_HOST: ${{ vars.SWARMNET_HOST }}
      SWARMNET_CA_CERT: ca.pem
      SWARMNET_TOKEN: ${{ secrets.SWARMNET_PREVIEW_TOKEN }}
    steps:
      - name: Check out the pull request
        if: github.event_name == 'pull_request'
        uses: actions/checkout@v4
        with:
          ref: ${{ github.event.pull_request.head.sha }}
      # A pull_request_target run must never use the request's files. It needs only ca.pem.
      - name: Check out the base
        if: github.event_name == 'pull_request_target'
        uses: actions/checkout@v4
      - name: Install the client
        run: curl -fsSL -o "$RUNNER_TEMP/install.sh" "$RELEASE/install.sh" && sudo sh "$RUNNER_TEMP/install.sh" --client "$RELEASE"
      - name: Deploy the preview
        if: github.event_name == 'pull_request'
        run: |
          swarmnet stack deploy --build --prune --timeout 10m -c compose.yaml -c compose.preview.yaml "pr-$PR"
      - name: Remove the preview
        if: github.event_name == 'pull_request_target'
        run: |
          stacks=$(swarmnet stack ls --format '{{.Name}}')
          volumes=$(swarmnet volume ls --quiet)
          if echo "$stacks" | grep -qx "pr-$PR"; then swarmnet stack rm "pr-$PR"; fi
          for volume in $volumes; do case $volume in "pr-${PR}_"*) swarmnet volume rm "$volume" ;; esac; done
