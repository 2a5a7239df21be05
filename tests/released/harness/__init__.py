"""What `check`, `record` and `beside` share."""

import os

# gRPC otherwise restarts its threads in each forked child, where they can abort it before it has started its program.
# It reads this when it is imported.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"
