"""What runs in the background thread: polls, drafts and renewals of locks."""
