"""The rules by which a controller accepts feature updates, configs and callers, and the options that change them."""
