name: Prepare the comparisons with upstream
description: Installs Node.js, fetches Pacemaker's scheduler suite, and names the suites that cannot be fetched.
runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with:
        node-version: 26
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        git config --global --add safe.directory "$GITHUB_WORKSPACE/.git"
        git clone --filter=blob:none --no-checkout https://github.com/ClusterLabs/pacemaker.git /opt/pacemaker
        git -C /opt/pacemaker sparse-checkout set cts/scheduler
        git -C /opt/pacemaker checkout 0a519a6e6b
        echo RELEVO_PACEMAKER_SOURCE=/opt/pacemaker >>"$GITHUB_ENV"
        # These are recorded from upstream's programs, and are in no public repository.
        echo RELEVO_UNAVAILABLE=pacemaker-cli-suite pacemaker-fencing-suite pcs-suite crm-suite >>"$GITHUB_ENV"
