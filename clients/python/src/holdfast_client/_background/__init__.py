"""The code that runs in the background thread: worker polls, drafts and lock renewals."""
