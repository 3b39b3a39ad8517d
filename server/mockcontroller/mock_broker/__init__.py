"""A mock broker: it registers, heartbeats and shuts down as a broker does, and has no partitions, logs or clients.

It is a client of controllers, mock or real, and knows nothing of the mock controller. These are its modules:

* ``settings`` holds the broker's configuration.
* ``registration`` builds its BrokerRegistration request.
* ``active_controller`` finds the controller to talk to.
* ``mock_check`` keeps the broker from registering in a real cluster by accident.
* ``lifecycle`` takes the broker from registration through heartbeats to shutdown.
"""
