"""The results of all cases, as text, JSON, HTML and JUnit XML."""

from mockcontroller.failure_points.cases.outcomes import MEANINGS as MEANINGS
from mockcontroller.failure_points.cases.outcomes import Outcome as Outcome
from mockcontroller.failure_points.report.results import WIDE as WIDE
from mockcontroller.failure_points.report.results import Report as Report
from mockcontroller.failure_points.report.results import Result as Result
from mockcontroller.failure_points.report.results import describe_result as describe_result
