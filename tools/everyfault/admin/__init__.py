"""``every-fault`` without real brokers: does an admin client leave the cluster in the right state?"""
