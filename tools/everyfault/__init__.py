"""``every-fault``: injects each fault at each request of a command or function, and reports the results.

Programs import its functions and its report from ``mockcontroller``.
"""
