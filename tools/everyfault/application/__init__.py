"""``every-fault --real-brokers``: does an application lose or duplicate records under a fault?

Real brokers take long to start and cannot be forked. So one cluster serves all cases, one at a time, and each run gets
new topics, groups and directories.

* A *case* is one or more faults, each injected at a particular request.
* A *run* is one execution of a case, from new topics to a verdict. The *baseline* is the two runs without faults.
* An *attempt* is one process of the application. A run has a further attempt after a crash or an error.
* A *service* is an application that does not exit by itself. The package ``run.service`` decides when to stop it.
* A *ledger* has all observations of a run. `verdict` turns ledgers into outcomes.

The application connects through the proxies. Everything else here uses the inter-broker listeners, so it neither
triggers a fault nor appears among the application's requests.
"""
