"""/api/jobs: background jobs on subtrees. `starting` starts them, and `reading` inspects and cancels them."""
