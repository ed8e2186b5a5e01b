"""Workers, steps, drafts and lock renewals. Their requests run in a background thread."""
