"""The faults for applications. Each is a subclass of ``DeliveryFault``, and `table` lists them."""
